using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Stores many states in a random order, changes random ones, and knows what each must contain.</summary>
internal sealed class ArchiveLoad(ApplicationCluster cluster, int stored, int seconds)
{
    private readonly Silos _silos = new(cluster, Features.Archive, seconds);
    private readonly Silos _patient = new(cluster, Features.Archive, seconds: 3600);
    private readonly long[] _numbers = new long[stored];
    private readonly int[] _order = [.. Enumerable.Range(0, stored).Shuffle()];
    private long _changes;

    public long Changes => Volatile.Read(ref _changes);

    public Task FillAsync() => Parallel.ForEachAsync(
        _order.Shuffle().Chunk(250),
        new ParallelOptions { MaxDegreeOfParallelism = 6 },
        async (ids, _) => await _patient.InsistAsync($"fill {string.Join(' ', ids)}"));

    /// <summary>Each caller wakes and changes one state after the other, with a pause in between.</summary>
    public Task RunAsync(int callers, TimeSpan pause, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            while (!stop.IsCancellationRequested)
            {
                await Task.Delay(2 * Random.Shared.NextDouble() * pause, CancellationToken.None);
                var number = Interlocked.Increment(ref _changes);
                var id = _order[number % stored];
                var before = Features.Parse(await _silos.InsistAsync($"set {id} {number}"));
                Expect.That(
                    before == _numbers[id] || before == number, $"Dossier {id} has {before}, not {_numbers[id]}.");
                _numbers[id] = number;
            }
        }));

    /// <summary>Writes random states again with their numbers, so an undo changes nothing that is checked.</summary>
    public async Task TouchAsync(CancellationToken stop)
    {
        for (; !stop.IsCancellationRequested; await Task.Delay(TimeSpan.FromMilliseconds(50), CancellationToken.None))
        {
            var id = Random.Shared.Next(stored);
            var found = await _silos.AskAsync($"set {id} {_numbers[id]}");
            Expect.That(found is null || Features.Parse(found) == _numbers[id], $"Dossier {id} has {found}.");
        }
    }

    public Task<string> AskHealthAsync() => _silos.InsistAsync("health");

    /// <summary>Call it after the load. It lists all states.</summary>
    public async Task CheckAsync()
    {
        var found = await _patient.InsistAsync("sum");
        var expected = $"{stored} {_numbers.Sum()}";
        Expect.That(found == expected, $"The count and the sum of the dossiers are {found}, not {expected}.");
    }
}
