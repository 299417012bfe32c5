using CasPaxos.Orleans;
using CasPaxos.Orleans.EventSourcing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>The settings of one activation. Those of one grain differ, as during a rolling change.</summary>
/// <param name="SnapshotEvents">With 0 it reads no snapshot, as release 0.3 reads no lasting one.</param>
internal sealed record Deployment(int SnapshotEvents)
{
    private static readonly ServiceProvider Services = new ServiceCollection().AddSerializer().BuildServiceProvider();
    private static readonly Serializer Binary = Services.GetRequiredService<Serializer>();

    /// <summary>Another one discards a cache, just as a new field of the state does.</summary>
    public int SnapshotVersion { get; init; }

    public Retention Keep { get; init; }

    public IGrainStorageSerializer Serializer { get; init; } = new TextSerializer();

    /// <summary>What other silos say when they are asked for the time.</summary>
    public Func<DateTimeOffset?[]> OtherClocks { get; init; } = static () => [];

    public static EventReports NewReports() => new(NullLogger.Instance);

    public EventLog<List<string>, string> Open(Process process)
    {
        var options = new CasPaxosLogConsistencyOptions
        {
            GrainStorageSerializer = Serializer,
            SnapshotEvents = SnapshotEvents,
            KeepEvents = Keep.Events,
            KeepEventsFor = Keep.Age,
        };

        // The marks get no version, or they would hold most trims back. RolloutRun has those.
        var build = new RunningBuild(typeof(Activation), typeof(List<string>), typeof(string), options, Services);
        options.SnapshotVersion = SnapshotVersion;
        var log = process.OpenLog(Activation.LogName);
        var clock = new AgeClock(process.Time, () => Task.FromResult(OtherClocks()));
        return new JournalParts<List<string>, string>(
            log, options, Binary, build, static (view, one) => view.Add(one), clock, NewReports(), default).Open();
    }
}

/// <summary>Stores an event as its text, and a state as the texts of its events.</summary>
internal class TextSerializer : IGrainStorageSerializer
{
    public BinaryData Serialize<T>(T? input) => new(input is List<string> state ? string.Join(' ', state) : $"{input}");

    public T Deserialize<T>(BinaryData input) =>
        (T)(typeof(T) == typeof(string) ? $"{input}" : (object)ReadState($"{input}"));

    protected virtual List<string> ReadState(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
}

/// <summary>Reads every state as empty, as JSON does with properties of other names.</summary>
internal sealed class ForgetfulSerializer : TextSerializer
{
    protected override List<string> ReadState(string text) => [];
}

/// <summary>Writes any event, but fails to read "bad", and reads "gone" as null.</summary>
internal sealed class PickySerializer : IGrainStorageSerializer
{
    public BinaryData Serialize<T>(T? input) => new($"{input}");

    public T Deserialize<T>(BinaryData input) =>
        $"{input}" is not "bad" and var text ? (T)(object)(text is "gone" ? null! : text) : throw new FormatException();
}
