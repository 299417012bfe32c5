namespace CasPaxos.Bench;

/// <summary>What a run of <see cref="ScaleBench"/> varies.</summary>
internal enum Dimension
{
    Slots,
    Values,
    Registers,
    Silos,
}

/// <summary>
/// Measures how the cost of a write grows. Each size takes turns with the usual one: three embedded stores, and 1,000
/// registers of 128 bytes. Only the number of silos is measured through Orleans.
/// </summary>
internal static class ScaleBench
{
    private const int Workers = 64;

    /// <summary>Large values get fewer workers. Otherwise they would wait for the disk until they time out.</summary>
    private const int BytesInFlight = 4 * 1024 * 1024;

    public static async Task RunAsync(Dimension dimension, TimeSpan duration, Report report)
    {
        await using var usual = await StartAsync(dimension, size: 3);
        await Turns.WarmUpAsync([usual], Turns.WriteAsync);
        int[] sizes = dimension switch
        {
            Dimension.Slots => [1, 5, 7, 9],
            Dimension.Values => [16, 4096, 65_536, 1_048_576],
            Dimension.Registers => [10_000, 100_000, 1_000_000],
            _ => [1, 6, 12],
        };
        foreach (var size in sizes)
        {
            await using var other = await StartAsync(dimension, size);
            var keys = dimension == Dimension.Registers ? size : Operations.Keys;
            var value = new byte[dimension == Dimension.Values ? size : Operations.ValueBytes];
            Random.Shared.NextBytes(value);
            Task WriteAsync(ISubject subject, Random random) =>
                subject == usual ? Turns.WriteAsync(usual, random) : other.WriteAsync(random.Next(keys), value);

            // A record grows with its first 64 changes, since it keeps their ids.
            await Parallel.ForAsync(
                0,
                Math.Max(keys, 64 * Operations.Keys),
                new ParallelOptions { MaxDegreeOfParallelism = 512 },
                async (write, _) => await other.WriteAsync(write % keys, Operations.Value(Random.Shared)));
            if (dimension == Dimension.Silos)
            {
                await Turns.WarmUpAsync([other], WriteAsync);
            }

            var workers = Math.Min(Workers, BytesInFlight / value.Length);
            var measured = await Turns.MeasureAsync([other, usual], workers, duration, WriteAsync);
            report.Add(
                $"write, {dimension}: {size:N0}", workers, other.Name, measured[other], ("usual", measured[usual]));
        }
    }

    private static Task<RegisterSubject> StartAsync(Dimension dimension, int size) => dimension == Dimension.Silos
        ? RegisterSubject.StartAsync(inPostgres: false, size)
        : RegisterSubject.StartWithoutOrleansAsync(inPostgres: false, dimension == Dimension.Slots ? size : 3);
}
