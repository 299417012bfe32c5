using CasPaxos.Changes;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests.Forgetting;

/// <summary>
/// One seed (rule 52). An operator forgets one of many similar grains, and repeats the command while messages are lost
/// or late. Calls activate the grain, which stores what it has read as it deactivates. At last it writes new data.
/// </summary>
internal sealed class ForgetRun
{
    private const string Secret = "the secret";

    private readonly EventQueue _events = new();
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly Process _client;
    private readonly ForgetWorld _world;
    private readonly Identity _target;
    private readonly List<Spot> _spots;
    private readonly List<MoveRecord> _moves = [];

    /// <summary>The state that an activation will give the secret, and the ETag that it has read there.</summary>
    private (Spot Spot, ETag Read)? _active;

    private int _calls = 2;
    private (int Deleted, int Repeats) _counts;

    private ForgetRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _store = new RegisterStore(_events, _random);
        _client = new Process(_events, _store, _random);
        (_world, _target) = (new ForgetWorld(_store, _random, _client), Names.Any(_random));
        _spots =
        [
            .. Enumerable.Range(0, 8).Select(_ => Names.Near(_target, _random)).Prepend(_target)
                .SelectMany(ForgetWorld.SpotsOf).DistinctBy(static spot => spot.Key),
        ];
    }

    private IEnumerable<Spot> Meant => _spots.Where(spot => spot.Owner == _target);

    private bool HasSecret =>
        _store.Registers.Values.Any(static stored => stored.Payload.Span.IndexOf("the secret"u8) >= 0);

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Deleted, int Repeats) Run(long seed)
    {
        var run = new ForgetRun(seed);
        return (run._client.Threads.Play(run.RunAsync), run._counts.Deleted, run._counts.Repeats);
    }

    private Snapshot Read(RegisterKey key) => _store.Registers.GetValueOrDefault(key);

    private async Task<string?> RunAsync()
    {
        foreach (var spot in _spots.Where(_ => _random.Chance(0.5)))
        {
            await _world.WriteAsync(spot, spot.Owner == _target ? Secret : "another value");
        }

        BeginMoves();
        await Task.Delay(TimeSpan.FromSeconds(5), _client.Time); // Logs copy their segments in the background.
        var before = _store.Registers.ToDictionary();
        Activate();
        if (_moves.Exists(static move => move
            is { Stage: MoveStage.Prepared } or { Stage: MoveStage.Moving, Subject.Storage: null, IsCopied: false }))
        {
            return await TryForgetAsync() is [_] && _store.Registers.SequenceEqual(before)
                ? null
                : "it was forgotten while its data was only in the source of a move";
        }

        List<string>? remains;
        for (_store.Faults = _random.Pick([0, 0, 0.01]); (remains = await TryForgetAsync()) is null; _counts.Repeats++)
        {
            _store.Faults *= 0.7;
        }

        var hadFaults = _store.Faults > 0;
        _store.Faults = 0;
        _ = hadFaults ? await _client.Parts.Collector.SweepAsync("", TimeSpan.MaxValue, default) : default;
        return remains.Find(text => !text.StartsWith("The source", StringComparison.Ordinal) && !hadFaults)
            ?? (_active is not null ? "an activation still has the secret" : HasSecret ? "the secret is left" : null)
            ?? FindHarm(before) ?? FindReturn(before) ?? await FindLateLossAsync();
    }

    private void BeginMoves()
    {
        foreach (var prefix in new[] { Names.Storages[0], Names.Storages[1], null }.Where(_ => _random.Chance(0.2)))
        {
            var stage = _random.Pick([MoveStage.Prepared, MoveStage.Moving, MoveStage.Done, MoveStage.Ended]);
            var move = MoveRecord.Begin(new(_target.Service, prefix, prefix), DateTimeOffset.UnixEpoch);
            var job = new CopyCounts(0, 0, 0, 0, Finished: stage > MoveStage.Moving || _random.Chance(0.7), default);
            _moves.Add(move with { Stage = stage, Copies = move.Copies.Add("job", job) });
            _store.Execute(move.Subject.Key, new Change.Put(_moves[^1].Encode()));
        }
    }

    /// <returns>What remains, or the refusal; null after a failure.</returns>
    private async Task<List<string>?> TryForgetAsync()
    {
        var plan = new ForgetPlan(_client, new GrainKeys(_target.Service, _target.Grain))
        {
            PageRows = _random.Pick([3, 20, 250]),
        };
        try
        {
            var forget = new Forget([plan], static refusal => new NotSupportedException(refusal));
            return (await forget.ApplyAsync(DeactivateAsync, default)).Remains;
        }
        catch (TimeoutException)
        {
            return null;
        }
        catch (NotSupportedException refusal)
        {
            return [refusal.Message];
        }
    }

    private void Activate()
    {
        if (_calls-- > 0 && _random.Chance(0.6) && Meant.Any(spot => Read(spot.Key).Exists) && HasSecret)
        {
            var spot = _random.Pick<Spot>([.. Meant.Where(static spot => spot.Kind is GrainStateKind)]);
            _active = (spot, Read(spot.Key).ETag);
        }
    }

    private Task<DeactivatedSilos> DeactivateAsync()
    {
        if (_active is var (spot, read) && !Root.IsRoot(Read(spot.Key).Payload.Span))
        {
            _store.Execute(spot.Key, new Change.CompareAndSwap(read, spot.Encode(Secret)));
        }

        _active = null;
        Activate();
        return Task.FromResult(new DeactivatedSilos(Confirmed: 1, Silent: []));
    }

    private string? FindHarm(Dictionary<RegisterKey, Snapshot> before)
    {
        var own = Meant.Select(static spot => spot.Key).ToHashSet();
        _counts.Deleted = own.Count(before.ContainsKey);
        return before
            .Where(row => Read(row.Key).ETag != row.Value.ETag && !own.Contains(
                PartKeys.Contains(row.Key.Text) ? PartKeys.RootOf(row.Key, row.Value.Payload.Span) : row.Key))
            .Select(static row => $"'{row.Key}' is not the grain's, but has changed").FirstOrDefault();
    }

    /// <summary>An absent register is filled from another storage, and a marker is only needed for that.</summary>
    private string? FindReturn(Dictionary<RegisterKey, Snapshot> before)
    {
        var moving = _moves.Where(static move => move.Stage != MoveStage.Ended).Select(move => move.Subject).ToList();
        foreach (var spot in Meant.Where(spot => before.ContainsKey(spot.Key)))
        {
            var prefix = spot.Kind is GrainStateKind ? spot.Key.Text.Split('/')[0] : null;
            var needsMarker = spot.Kind is EventLogKind
                || (spot.Kind is not JournalKind && moving.Exists(subject => subject.KeyPrefix == prefix));
            if (Read(spot.Key) is var now && now.Exists != needsMarker)
            {
                return $"'{spot.Key}' {(needsMarker ? "would return from another storage" : "is left")}";
            }

            if (needsMarker && spot.Kind is GrainStateKind
                && GrainStateRecord.Parse(spot.Key, now.Payload) is var marker
                && (!marker.Cleared || marker.FullName != spot.Name))
            {
                return $"the grain cannot read the marker '{spot.Key}'";
            }
        }

        return moving.Exists(
            one => one.KeyPrefix is not null && !Read(one.ForgottenKeyOf(_target.Grain).Register).Exists)
            ? "a state that has no register would return from the source"
            : null;
    }

    /// <summary>Requests of the failed runs may still be on their way.</summary>
    private async Task<string?> FindLateLossAsync()
    {
        var written = Meant.ToDictionary(
            static spot => spot.Key,
            spot => ((Outcome.Applied)_store.Execute(spot.Key, new Change.Put(spot.Encode("new")))).ETag);
        await Task.Delay(TimeSpan.FromSeconds(5), _client.Time);
        return written.Any(one => Read(one.Key).ETag != one.Value) ? "a later write is lost" : null;
    }
}
