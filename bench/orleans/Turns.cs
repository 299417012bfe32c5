namespace CasPaxos.Bench;

/// <summary>
/// Puts the same load on several systems, which take turns of half a second. So if the machine becomes slower or
/// faster, this affects all of them alike.
/// </summary>
internal static class Turns
{
    private const int Workers = 64;
    private const int WarmUpRounds = 5;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Writes all values of each system. Then runs the loads until the runtime has compiled the code of all processes.
    /// The first figures would otherwise be several times too low.
    /// </summary>
    public static async Task WarmUpAsync(ISubject[] subjects, params Func<ISubject, Random, Task>[] loads)
    {
        await Task.WhenAll(subjects.Select(subject => Parallel.ForEachAsync(
            Enumerable.Range(0, Operations.Keys),
            new ParallelOptions { MaxDegreeOfParallelism = Workers },
            async (key, _) => await subject.WriteAsync(key, Operations.Value(Random.Shared)))));

        // The runtime compiles a method up to three times, in the background. Under load, it gets little time for it.
        for (var round = 0; round < WarmUpRounds; round++)
        {
            await Task.WhenAll(subjects.Select(subject => Measurement.OfAsync(
                Workers, WarmUp, (worker, random) => loads[worker % loads.Length](subject, random))));
            await Task.WhenAll(subjects.Select(WaitUntilIdleAsync));
        }
    }

    /// <summary>Waits until a system uses less than a third of a core, but no longer than half a minute.</summary>
    private static async Task WaitUntilIdleAsync(ISubject subject)
    {
        for (var turns = 0; turns < 60; turns++)
        {
            var before = CpuTimes.Read(subject.Processes).Values.Sum();
            await Task.Delay(Turn);
            if (CpuTimes.Read(subject.Processes).Values.Sum() - before < Turn.TotalMicroseconds / 3)
            {
                return;
            }
        }
    }

    /// <summary>Measures a load.</summary>
    /// <param name="subjects">The systems.</param>
    /// <param name="concurrency">The number of concurrent operations.</param>
    /// <param name="duration">The measured time for each system.</param>
    /// <param name="run">One operation of the load.</param>
    public static Task<Dictionary<ISubject, Measurement>> MeasureAsync(
        ISubject[] subjects, int concurrency, TimeSpan duration, Func<ISubject, Random, Task> run) =>
        MeasureAsync(
            subjects,
            duration,
            (subject, load) => load.RunAsync(concurrency, Turn, (_, random) => run(subject, random)));

    /// <summary>Measures writes that start at a fixed rate, in operations a second.</summary>
    public static Task<Dictionary<ISubject, Measurement>> MeasureWritesAsync(
        ISubject[] subjects, int rate, TimeSpan duration) =>
        MeasureAsync(
            subjects,
            duration,
            (subject, load) => load.RunAtRateAsync(rate, Turn, () => WriteAsync(subject, Random.Shared)));

    private static async Task<Dictionary<ISubject, Measurement>> MeasureAsync(
        ISubject[] subjects, TimeSpan duration, Func<ISubject, Measurement, Task> turn)
    {
        var measured = subjects.ToDictionary(subject => subject, subject => new Measurement(subject.Processes));
        for (var turns = 0; turns * Turn < duration; turns++)
        {
            // Each round has the reverse order of the last one, so that no system always follows the same other one.
            foreach (var subject in turns % 2 == 0 ? subjects : subjects.Reverse())
            {
                await turn(subject, measured[subject]);
            }
        }

        return measured;
    }

    /// <summary>Writes a random value.</summary>
    public static Task WriteAsync(ISubject subject, Random random) =>
        subject.WriteAsync(random.Next(Operations.Keys), Operations.Value(random));

    /// <summary>Reads a random value.</summary>
    public static Task ReadAsync(ISubject subject, Random random) => subject.ReadAsync(random.Next(Operations.Keys));
}
