using System.Text;
using CasPaxos.Changes;
using CasPaxos.Checker;
using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Testing.Load;

namespace CasPaxos.Simulation.Clients;

/// <summary>
/// Several clients fight for one register at a time, with records that remember few operations. Some operations are
/// tried at several clients at once, as a caller of the service does whose first try is slow.
/// </summary>
internal sealed class Duels
{
    public const long FirstSeed = 800_000_000;

    private const int Operations = 150;

    /// <summary>Each unknown outcome multiplies the orders that the checker must search.</summary>
    private const int UnknownMax = 6;

    private readonly ClientWorld _world;
    private readonly SimulationRandom _random;
    private readonly ModelledStore[] _stores;
    private readonly JudgedClient[] _clients;
    private readonly double _followedShare;
    private int _drawn;
    private int _unknown;

    private Duels(ClientWorld world)
    {
        _world = world;
        _random = world.Random;
        _followedShare = _random.Pick(0, 0.2, 0.6);
        _stores = [.. Enumerable.Range(0, _random.Pick(2, 3, 3, 3, 5)).Select(NewStore)];
        var options = JudgedClient.OptionsFor(8L << 30, hasGrains: false) with
        {
            BatchesUnderWay = _random.Pick(1, 4),
            Proposer = new() { CombineMax = _random.Pick(1, 64), RecentIdsMin = RecentOperations.IdsMin },
        };
        _clients = [.. Enumerable.Range(0, _random.Between(2, 4)).Select(
            number => new JudgedClient(world, $"client {number}", _stores, options, _random.Pick(0, 0, -0.1, 2)))];
    }

    private RegisterKey Key => new($"register/{_unknown / UnknownMax}");

    public static void Play(ClientWorld world)
    {
        var duels = new Duels(world);
        world.Note("note", $"Duels: {duels._clients.Length} clients, {duels._stores.Length} replicas");
        world.Play(() => Task.WhenAll(
            from client in duels._clients
            from caller in Enumerable.Range(0, world.Random.Between(1, 3))
            select client.Process.RunAsync(() => duels.CallAsync(client))));
        world.CheckHistory();
    }

    private ModelledStore NewStore(int slot) =>
        new(_world, slot, new(_random.Pick(0.002, 0.02, 0.1), Commit: 0.002, Write: 0) { Jitter = 0.5 })
        {
            FaultRate = _random.Pick(0, 0.05, 0.3),
        };

    private async Task CallAsync(JudgedClient client)
    {
        var (seen, pause) = (new Dictionary<RegisterKey, ETag>(), _random.Pick(0.001, 0.05, 0.5));
        for (; _drawn++ < Operations; await _world.SleepAsync(pause * _random.NextDouble()))
        {
            if (_random.Chance(0.05))
            {
                _world.After(0.05 * _random.NextDouble(), () => client.Process.Pause(_random.NextDouble()));
            }

            var (key, known) = (Key, seen.GetValueOrDefault(Key));
            var operation = RegisterClient.NewOperation(DrawChange(known));
            var outcome = !operation.Change.IsRead && _random.Chance(_followedShare)
                ? await FollowAsync(client, key, operation, known)
                : await client.ExecuteAsync(key, operation, DrawTimeout(), retries: _random.Pick(0, 3, 3));
            _unknown += outcome is null or Outcome.Unknown ? 1 : 0;
            seen[key] = ((outcome as Outcome.Applied)?.Current ?? (outcome as Outcome.Refused)?.Current)?.ETag ?? known;
        }
    }

    private TimeSpan DrawTimeout() => TimeSpan.FromSeconds(_random.Pick(0.1, 1, 3, 3));

    /// <summary>Each value is unique, so the checker can tell the writers apart.</summary>
    private Change DrawChange(ETag seen)
    {
        var value = Encoding.ASCII.GetBytes($"v{_drawn};");
        return _random.Next(12) switch
        {
            0 or 1 => new Change.Read(),
            2 => new Change.SealedRead(),
            3 or 4 => new Change.Create(value),
            5 => new Change.Delete(seen.IsAbsent || _random.Chance(0.5) ? null : seen),
            6 => new Change.CompareAndSwap(seen, value),
            7 => new Change.CompareAndSwap(seen.IsAbsent ? seen : seen with { Version = seen.Version + 1 }, value),
            _ => new Change.Append(value),
        };
    }

    /// <summary>The first final answer ends the operation, while the other tries go on. Null for none.</summary>
    private async Task<Outcome?> FollowAsync(JudgedClient first, RegisterKey key, Operation operation, ETag seen)
    {
        var (place, asked) = (_world.History.Count, Histories.Asked(operation.Change));
        _world.History.Add(new(
            first.Name, key.Text, asked, HistoryOutcome.Unknown.Instance, _world.Stamp(), HistoryOperation.NeverEnded));
        Task<Outcome>[] tries =
        [
            TryAsync(first, operation with { FirstPosition = seen }),
            TryAsync(_random.Pick<JudgedClient>(_clients), operation.Retry(seen)),
            TryAsync(_random.Pick<JudgedClient>(_clients), operation.Retry(seen)),
        ];
        await foreach (var ended in Surroundings.WhenEach(tries))
        {
            if (await ended is var outcome and (Outcome.Applied { Final: true } or Outcome.Refused { Final: true }))
            {
                var answered = Histories.Answered(outcome);
                _world.History[place] = _world.History[place] with { Outcome = answered, End = _world.Stamp() };
                return outcome;
            }
        }

        return null;

        Task<Outcome> TryAsync(JudgedClient client, Operation one) => client.Process.Tasks.StartNew(async () =>
        {
            await _world.SleepAsync(Math.Pow(_random.NextDouble(), 3));
            return await client.Registers.ExecuteAsync(key, one, DrawTimeout(), CancellationToken.None);
        }).Unwrap();
    }
}
