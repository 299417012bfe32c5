using System.Collections.Concurrent;
using System.Diagnostics;

namespace CasPaxos.Bench;

/// <summary>Offers three times the calls that cold disks can serve, and then a third of what they can.</summary>
/// <param name="call">Activates and writes a stored grain.</param>
internal sealed class ColdOverloadBench(Func<Application, Task> call)
{
    private const int Rounds = 3;
    private const double OverloadSeconds = 45;

    /// <summary>A shorter time would miss the checkpoints and other background work that the calls cause.</summary>
    private const double CapacitySeconds = 60;

    /// <summary>A call that takes longer is not normal. Beside a checkpoint, one takes up to half as long.</summary>
    private const double SlowSeconds = 2;

    /// <summary>Orleans' response timeout has then ended all calls of the overload.</summary>
    private const double AfterSeconds = 32;

    public async Task RunAsync(Application application)
    {
        var full = await Measurement.OfAsync(64, TimeSpan.FromSeconds(CapacitySeconds), (_, _) => call(application));
        var capacity = full.OpsPerSecond;
        Console.WriteLine($"\n{application.Name} can serve {capacity:N0} calls a second.");
        Console.WriteLine("| round | answered, % of that | in the last 15 s, % | their median, s | normal after, s |");
        Console.WriteLine("| --- | --- | --- | --- | --- |");
        List<double[]> rounds = [];
        while (rounds.Count < Rounds)
        {
            rounds.Add(await MeasureAsync(application, capacity));
            Print($"{rounds.Count}", rounds[^1]);
        }

        Print("median", rounds[0].Select((_, i) => rounds.Select(round => round[i]).Order().ElementAt(Rounds / 2)));
    }

    private static void Print(string title, IEnumerable<double> figures) =>
        Console.WriteLine($"| {title} | {string.Join(" | ", figures.Select(static figure => $"{figure:N1}"))} |");

    private async Task<double[]> MeasureAsync(Application application, double capacity)
    {
        var clock = Stopwatch.StartNew();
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

        List<double> AnswersOfLast(double seconds) =>
        [
            .. from one in calls
               where one.IsAnswered && one.End <= OverloadSeconds && one.End > OverloadSeconds - seconds
               select one.End - one.Start,
        ];
        double ShareOfLast(double seconds) => 100 * AnswersOfLast(seconds).Count / seconds / capacity;
        var late = AnswersOfLast(15);
        var disturbed = calls.Where(static one => !one.IsAnswered || one.End - one.Start > SlowSeconds)
            .Select(static one => one.Start - OverloadSeconds).Append(0).Max();
        var median = late.Order().ElementAtOrDefault(late.Count / 2);
        return [ShareOfLast(OverloadSeconds), ShareOfLast(15), median, disturbed];
    }
}
