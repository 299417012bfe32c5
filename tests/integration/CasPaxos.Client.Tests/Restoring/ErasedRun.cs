using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests.Restoring;

/// <summary>
/// One seed. Grains are erased before a backup, after it, or both, and some erasures never end. The backup is restored
/// into a new cluster, or imported into its own. Exactly the grains that were erased after it must be missing.
/// </summary>
internal sealed class ErasedRun(SimulationRandom random)
{
    private static readonly DateTimeOffset Moment = DateTimeOffset.UnixEpoch.AddDays(1);
    private static readonly string[] Keys = ["1", "10", "1/a", new('k', 1100), new('k', 1101)];

    private readonly bool _isRestore = random.Chance(0.6);
    private readonly List<ExportLine> _lines = [];
    private readonly HashSet<string> _erased = [];
    private ForgottenNames _then = new([]), _now = new([]);

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Erased) Run(long seed)
    {
        var run = new ErasedRun(new SimulationRandom(seed));
        return (Task.Run(run.RunAsync).GetAwaiter().GetResult(), run._erased.Count);
    }

    private async Task<string?> RunAsync()
    {
        Array.ForEach(Keys, AddGrain);
        var members = Configuration.Majority(random.NextGuid(), epoch: 1, [random.NextGuid()]);
        var cluster = new RegisterClient(
            members, [new MemoryAcceptor(members.Incarnations[0], members)], null, new() { Timeout = new(0, 1, 0) });
        var header = new ExportHeader(1, ExportKind.Backup, _isRestore ? Guid.Empty : members.ClusterId, Moment, "", 0)
        {
            Moment = Moment,
            Forgotten = Documents.Join(_then),
        };
        using var file = new MemoryStream();
        await new ExportContent(header, _lines.OrderBy(static line => new RegisterKey(line.Key!)))
            .WriteAsync(file, new Pace(cluster.Time), default);
        await ForgottenNames.In(cluster).UpdateAsync(_ => _isRestore ? null : _now, default);
        var options = new ImportOptions("a test", [])
        {
            IsRestore = _isRestore,
            Later = _isRestore ? [header with { Forgotten = Documents.Join(_now) }] : [],
        };

        (options, _) = await ErasedGrains.PrepareAsync(cluster, file, options, default);
        var importer = await Importer.CheckAsync(cluster, file, new(file, null, null, default), options, default);
        var reported = await importer.RunAsync(new Pace(cluster.Time), default).SelectMany(static page => page)
            .Select(static problem => problem.Key).ToHashSetAsync();

        var stored = await cluster.ListAllAsync("").Select(static one => one.Key.Text).ToHashSetAsync();
        return stored.Overlaps(_erased) ? "an erased grain is back"
            : stored.Count + _erased.Count != _lines.Count ? "a state is lost"
            : !reported.SetEquals(_erased) ? "the report is wrong"
            : null;
    }

    private void AddGrain(string key)
    {
        var grain = new SelectedGrain("shop", GrainType.Create("ledger"), IdSpan.Create(key));
        var (name, state) = (ForgottenName.Of(grain), GrainStateKey.Of("grains", "shop", grain.Id, "a"));
        var value = new GrainStateRecord(false, state.FullName, "{}"u8.ToArray()).Encode();
        _lines.Add(ExportLine.Of(state.Register, new(random.NextGuid(), 1), value));
        if (random.Chance(0.4))
        {
            // The grain has stored its state since. A restore must see that even if the eraser's clock was ahead.
            var ended = Moment.AddMinutes(random.Between(-60, _isRestore ? 5 : -1));
            _then = _then.With(name, ended, ended);
            _now = _now.With(name, ended, ended);
        }

        if (random.Chance(0.4))
        {
            var ended = Moment.AddMinutes(random.Between(10, 60));
            _now = _now.With(name, random.Chance(0.8) ? ended : null, ended);
            _erased.Add(state.Register.Text);
        }
    }
}
