using System.Collections.Concurrent;
using System.Diagnostics;

namespace CasPaxos.Bench;

/// <summary>Offers three times the calls that cold disks can serve, and then a third of what they can.</summary>
/// <param name="call">Activates and writes a stored grain.</param>
/// <param name="turn">How long the capacity is measured.</param>
internal sealed class ColdOverloadBench(Func<Application, Task> call, TimeSpan turn)
{
    private const int Rounds = 3;
    private const double OverloadSeconds = 50;

    /// <summary>A call that takes longer is not normal.</summary>
    private const double SlowSeconds = 1;

    /// <summary>Orleans' response timeout has then ended all calls of the overload.</summary>
    private const double AfterSeconds = 32;

    /// <summary>The systems run at the same time. Each has its own disks, and these must be what limits it.</summary>
    public async Task RunAsync(Application[] applications)
    {
        Console.WriteLine(
            "| system | capacity, calls a second | answered, % | in the last 20 s, % | first answer, s | normal, s |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- |");
        await Task.WhenAll(applications.Select(async application =>
        {
            List<double[]> rounds = [];
            while (rounds.Count < Rounds)
            {
                rounds.Add(await MeasureAsync(application));
                Print($"{application.Name}, round {rounds.Count}", rounds[^1]);
            }

            Print(
                $"{application.Name}, median",
                rounds[0].Select((_, i) => rounds.Select(round => round[i]).Order().ElementAt(Rounds / 2)));
        }));
    }

    private static void Print(string title, IEnumerable<double> figures) =>
        Console.WriteLine($"| {title} | {string.Join(" | ", figures.Select(static figure => $"{figure:N1}"))} |");

    private async Task<double[]> MeasureAsync(Application application)
    {
        var closed = new Measurement();
        await closed.RunAsync(64, turn, (_, _) => call(application));
        var (capacity, clock) = (closed.OpsPerSecond, Stopwatch.StartNew());
        var calls = new ConcurrentQueue<(double Start, double End, bool IsAnswered)>();
        async Task CallAsync()
        {
            var (start, answer) = (clock.Elapsed.TotalSeconds, call(application));
            await answer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            calls.Enqueue((start, clock.Elapsed.TotalSeconds, answer.IsCompletedSuccessfully));
        }

        var overload = new Measurement()
            .RunAtRateAsync((int)(3 * capacity), TimeSpan.FromSeconds(OverloadSeconds), CallAsync);
        await Task.Delay(TimeSpan.FromSeconds(OverloadSeconds));
        await new Measurement().RunAtRateAsync((int)(capacity / 3), TimeSpan.FromSeconds(AfterSeconds), CallAsync);
        await overload;

        var answers = calls.Where(static one => one.IsAnswered).Select(static one => one.End).ToList();
        double ShareOfLast(double seconds) =>
            100 * answers.Count(end => end <= OverloadSeconds && end > OverloadSeconds - seconds) / seconds / capacity;
        var disturbed = calls.Where(static one => !one.IsAnswered || one.End - one.Start > SlowSeconds)
            .Select(static one => one.Start - OverloadSeconds).Append(0).Max();
        return [capacity, ShareOfLast(OverloadSeconds), ShareOfLast(20), answers.DefaultIfEmpty().Min(), disturbed];
    }
}
