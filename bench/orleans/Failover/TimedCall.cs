using System.Diagnostics;
using System.Text.Json;

namespace CasPaxos.Bench;

/// <summary>A call, with its times in seconds on a clock that all processes of the machine share.</summary>
internal sealed record TimedCall(string Kind, long Key, double Start, double End, string? Failure = null)
{
    public const string Calls = "calls";
    public const string ClientCalls = "client";
    public const string Streams = "streams";
    public const string Arrivals = "arrivals";
    public const string Reminders = "reminders";
    public const string Transactions = "transactions";

    private const string Prefix = "call ";

    public static double Now => Stopwatch.GetElapsedTime(0).TotalSeconds;

    public static TimedCall Moment(string kind, long key) => new(kind, key, Now, Now);

    public static async Task<TimedCall> MakeAsync(string kind, long key, Func<Task> call)
    {
        var start = Now;
        try
        {
            await call();
            return new(kind, key, start, Now);
        }
        catch (Exception failure)
        {
            return new(kind, key, start, Now, $"{failure.GetType().Name}: {failure.Message}");
        }
    }

    /// <summary>Finds the calls among the lines of a silo's output. A kill may have cut the last one short.</summary>
    public static IEnumerable<TimedCall> ReadAll(string output) =>
        from line in output.Split('\n').SkipLast(1)
        where line.StartsWith(Prefix, StringComparison.Ordinal)
        select JsonSerializer.Deserialize<TimedCall>(line[Prefix.Length..])!;

    public override string ToString() => Prefix + JsonSerializer.Serialize(this);
}
