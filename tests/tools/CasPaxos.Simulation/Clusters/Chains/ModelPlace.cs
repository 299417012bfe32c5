using CasPaxos.Increments;
using CasPaxos.Registers.Backups;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// One writer's connection to the place of a continuous backup. A request may fail before or after it takes effect, a
/// listing has two pages, and a new file may be damaged.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="files">The files of the place, which all writers share.</param>
/// <param name="judge">Hears of each new file and each deletion.</param>
internal sealed class ModelPlace(Cluster cluster, SortedDictionary<string, byte[]> files, ChainJudge judge)
    : IBackupStorage
{
    private readonly SimulationRandom _random = cluster.Random;
    private List<string> _listed = [];

    public double FaultRate { get; init; }

    public double DamageRate { get; init; }

    /// <summary>The stamp before which no cut of the writer's next increment can have begun.</summary>
    public long StepBegan { get; set; }

    /// <summary>The same for its next base.</summary>
    public long BaseBegan { get; set; }

    public Task CreateAsync(string name, Stream content, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            var bytes = new byte[content.Length];
            content.ReadExactly(bytes);
            var isNew = files.TryAdd(name, bytes);
            files[name] = bytes;
            cluster.World.Note("note", $"{name} is written.");
            if (ChainFile.Parse(name, bytes: 0) is { } file)
            {
                judge.JudgeNew(file, bytes, file.Parent is null ? BaseBegan : StepBegan);
                if (isNew && !cluster.IsCalm && _random.Chance(DamageRate))
                {
                    judge.Damage(name, isNew: true);
                }
            }
        },
        cancellationToken);

    public Task ReadAsync(string name, Stream target, CancellationToken cancellationToken) => RunAsync(
        () => target.Write(files.GetValueOrDefault(name) ?? throw new FileNotFoundException()), cancellationToken);

    public async Task ListAsync(
        string folder, Action<IEnumerable<(string Name, long Bytes)>> addPage, CancellationToken cancellationToken)
    {
        var listed = new List<string>();
        await RunAsync(() => AddPage(_random.Between(0, files.Count)), cancellationToken);
        await RunAsync(() => AddPage(int.MaxValue), cancellationToken);
        _listed = listed;

        void AddPage(int count)
        {
            var page = files.Keys.Where(name => string.CompareOrdinal(name, listed.LastOrDefault()) > 0).Take(count)
                .ToList();
            listed.AddRange(page);
            addPage(page.Select(name => (name, (long)files[name].Length)));
        }
    }

    public Task DeleteAsync(string name, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            cluster.World.Note("note", $"{name} is deleted.");
            judge.JudgeDeletion(name, _listed);
            files.Remove(name);
        },
        cancellationToken);

    public void Dispose()
    {
    }

    private async Task RunAsync(Action request, CancellationToken cancellationToken)
    {
        await TravelAsync();
        request();
        await TravelAsync();

        async Task TravelAsync()
        {
            var isLate = !cluster.IsCalm && _random.Chance(FaultRate);
            await cluster.World.SleepAsync((isLate ? 2 : 0.004) * _random.NextDouble());
            cancellationToken.ThrowIfCancellationRequested();
            if (!cluster.IsCalm && _random.Chance(FaultRate))
            {
                throw new IOException("The place does not answer.");
            }
        }
    }
}
