using CasPaxos.Changes;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests.Undoing;

/// <summary>
/// One seed (rule 50). After a backup, many grains are damaged. An operator undoes a grain, a list or a type, and
/// repeats the command while messages are lost or late. Meanwhile calls activate the grains. At last they write again.
/// </summary>
internal sealed class UndoRun
{
    private readonly EventQueue _events = new();
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly Process _client;
    private readonly UndoWorld _world;
    private readonly GrainSelector _grains;
    private readonly GrainList? _list;
    private readonly string _service;
    private readonly List<Place> _meant;
    private readonly List<ExportLine> _backup = [];

    /// <summary>What the active grains have read, and whether they hold damage that is not written yet.</summary>
    private readonly Dictionary<Place, (ETag Read, bool IsDirty)> _active = [];

    private (int Deleted, int Repeats) _counts;
    private string? _moving;

    private UndoRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _store = new RegisterStore(_events, _random);
        _client = new Process(_events, _store, _random);
        _world = new UndoWorld(_store, _random, _client);
        var (service, type) = (_random.Pick<string>(UndoWorld.Services), _random.Pick<string>(UndoWorld.Types));
        var key = _random.Chance(0.3) ? null : _random.Pick<string>(UndoWorld.Keys);
        var grain = UndoWorld.GrainOf(type, key ?? "");
        (_service, _grains) = (service, key is null ? GrainSelector.Of(grain.Type) : GrainSelector.Of(grain));
        List<GrainId> listed = [grain];
        if (key is not null && seed % 3 == 0)
        {
            listed.AddRange(Enumerable.Range(0, 3).Select(_ =>
                UndoWorld.GrainOf(_random.Pick<string>(UndoWorld.Types), _random.Pick<string>(UndoWorld.Keys))));
            _list = new(listed.Select(static (one, line) => new GrainEntry(GrainSelector.Of(one), $"{line}", "")))
            {
                IsProven = true,
            };
        }

        _meant = _world.Places.FindAll(place => place.Service == service
            && (key is null ? place.Grain.Type == grain.Type : listed.Contains(place.Grain)));
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Deleted, int Repeats) Run(long seed)
    {
        var run = new UndoRun(seed);
        return (run._client.Threads.Play(run.RunAsync), run._counts.Deleted, run._counts.Repeats);
    }

    private static ReadOnlyMemory<byte>? ValueOf(Snapshot state) =>
        state.Exists ? state.Payload : default(ReadOnlyMemory<byte>?);

    private Snapshot Read(Place place) => _store.Registers.GetValueOrDefault(place.Key);

    private async Task<string?> RunAsync()
    {
        await _world.StirAsync(share: 0.7);
        var then = _world.Places.ToDictionary(static place => place, place => ValueOf(Read(place)));
        var unreadable = TakeBackup();
        await _world.StirAsync(share: 0.5);
        Activate(isDirty: true);

        // Some registers get a value when their grains deactivate, which this does not know.
        var before = _world.Places.ToDictionary(static place => place, Read);
        var wasDirty = _active.Where(static one => one.Value.IsDirty).Select(static one => one.Key).ToHashSet();
        for (_store.Faults = _random.Pick([0, 0.02, 0.05]); !await TryUndoAsync(); _counts.Repeats++)
        {
            _store.Faults *= 0.8;
        }

        foreach (var place in _world.Places)
        {
            var mayBeInSource = then[place] is null && _moving is not null
                && (place.Encode is null || place.Key.Text.StartsWith(_moving, StringComparison.Ordinal));
            var stays = !_meant.Contains(place) || unreadable.Contains(place.Key) || mayBeInSource;
            if (stays ? Read(place).ETag != before[place].ETag && !(wasDirty.Contains(place) && Read(place).Exists)
                : !IsSame(ValueOf(Read(place)), then[place]))
            {
                return $"'{place.Key}' {(stays ? "has changed" : "is not back")}";
            }

            _counts.Deleted += before[place].Exists && !Read(place).Exists ? 1 : 0;
        }

        return _active.Any(one => one.Value.Read != Read(one.Key).ETag) ? "an active grain has its former state"
            : await FindLateLossAsync();

        static bool IsSame(ReadOnlyMemory<byte>? one, ReadOnlyMemory<byte>? other) => one is null || other is null
            ? one is null == other is null
            : RegisterImport.IsSame(one.Value, other.Value, new LogSurvey());
    }

    /// <returns>The registers whose copies were damaged.</returns>
    private HashSet<RegisterKey> TakeBackup()
    {
        if (_random.Chance(0.2))
        {
            var subject = new MoveSubject(_service, "Default", UndoWorld.Storages[0]);
            var move = MoveRecord.Begin(subject, DateTimeOffset.UnixEpoch) with { Stage = MoveStage.Moving };
            _store.Execute(subject.Key, new Change.Put(move.Encode()));
            _moving = subject.DataPrefix;
        }

        var damaged = _world.Places.Where(place => place.Encode is not null && Read(place).Exists
                && _random.Chance(0.1))
            .Select(static place => place.Key).ToHashSet();
        _backup.AddRange(_store.Registers.Select(row => damaged.Contains(row.Key)
            ? new ExportLine { Key = row.Key.Text, Unreadable = "damaged" }
            : ExportLine.Of(row.Key, row.Value.ETag, row.Value.Payload)));
        return damaged;
    }

    private async Task<bool> TryUndoAsync()
    {
        try
        {
            await UndoAsync();
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private async Task UndoAsync()
    {
        var target = _list is null ? new UndoTarget(_grains, _service) : new UndoTarget(_list, _service);
        var (plan, pace) = (new UndoPlan(_client, target), new Pace(_client.Time));
        var header = new ExportHeader(1, ExportKind.Backup, Guid.Empty, DateTimeOffset.UnixEpoch, "", 0);
        await plan.SurveyAsync(default);
        var lines = plan.Select(_backup).ToList();
        using var past = new MemoryStream();
        await new ExportContent(header, lines).WriteAsync(past, pace, default);
        var survey = new ExportSurvey(past, wants: null, new LogSurvey(), default);
        var undo = new Undo(_client, plan, past, survey, DeactivateAsync);
        var options = new ImportOptions("a test", []) { Overwrite = true };
        var import = new RegisterImport(_client, options, isOwn: true, survey.Logs, _random.NextGuid);
        await undo.PlanAsync(applies: true, default);
        foreach (var place in _active.Keys.Where(place => _counts.Repeats > 0 && !Has(plan.Owners, place)).ToList())
        {
            _active.Remove(place); // A known limit: the failed run has deleted all that would show the grain.
        }

        Activate(isDirty: false);
        await undo.ApplyAsync(ImportAsync, pace, default);

        Task ImportAsync() => Task.WhenAll(lines.Where(static line => line.Value is not null)
            .Select(line => import.WriteAsync(new(new RegisterKey(line.Key!), line.Value), default)));
    }

    /// <summary>Only grains that have stored something, because an undo cannot find any others.</summary>
    private void Activate(bool isDirty)
    {
        var states = _meant.Where(place => place.IsState
            && _meant.Exists(other => other.Grain == place.Grain && Read(other).Exists));
        foreach (var place in states.Where(_ => _random.Chance(0.4)))
        {
            _active.TryAdd(place, (Read(place).ETag, isDirty && _random.Chance(0.5)));
        }
    }

    private static bool Has(List<SelectedGrain> owners, Place place) => owners.Exists(
        owner => owner.Key is null ? owner.Type == place.Grain.Type : $"{owner.Id}" == $"{place.Grain}");

    private Task DeactivateAsync(List<SelectedGrain> owners)
    {
        foreach (var (place, (read, isDirty)) in _active.Where(one => Has(owners, one.Key)).ToList())
        {
            var value = _world.NewValue(place);
            _ = !isDirty ? null : _store.Execute(
                place.Key, read.IsAbsent ? new Change.Create(value) : new Change.CompareAndSwap(read, value));
            _active.Remove(place);
        }

        return Task.CompletedTask;
    }

    /// <summary>Requests of the failed runs may still be on their way.</summary>
    private async Task<string?> FindLateLossAsync()
    {
        var written = _meant.Where(static place => place.Encode is not null).ToDictionary(
            static place => place,
            place => ((Outcome.Applied)_store.Execute(place.Key, new Change.Put(_world.NewValue(place)))).ETag);
        await Task.Delay(TimeSpan.FromSeconds(5), _client.Time);
        return written.Any(one => Read(one.Key).ETag != one.Value) ? "a write after the undo is lost" : null;
    }
}
