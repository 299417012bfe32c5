using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Coordinating;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.AdoNet.Tests;

/// <summary>
/// Three processes use one replica's database with the shipped rules, beside backups and crashes of the server. Each
/// reply must be the one that the acceptor's rule gives for a state during its call, and must be on disk. Each commit
/// must be a step of that rule. A hold that is released must have seen no write.
/// </summary>
internal sealed class ReplicaRun
{
    private static readonly RegisterKey[] Keys = [new("a"), new("b"), new("c")];

    private readonly SimulationRandom _random;
    private readonly SimulatedProcess _process = new(new EventQueue(), rate: 1);
    private readonly SimulatedDatabase _database;
    private string? _violation;
    private int _replies;
    private int _holds;
    private long _counter = 3;

    private ReplicaRun(long seed)
    {
        _random = new(seed);
        var member = _random.NextGuid();
        var configuration = new Configuration(_random.NextGuid(), 1, [member], 1, 1);
        var state = new HeadState(configuration.ClusterId, new(member, configuration));
        _database = new(new(Generation: 1, Mark: 1, state), _process.Clock, _random);
    }

    private List<TableVersion> Versions => _database.Versions;

    public static (string? Violation, int Replies, int Conflicts, int Holds) Run(long seed)
    {
        var run = new ReplicaRun(seed);
        var violation = run._process.Play(run.PlayAsync);
        return (violation, run._replies, run._database.Conflicts, run._holds);
    }

    private static string Text(AcceptorRow? row) =>
        $"{row?.Promised} {row?.Accepted} {Convert.ToHexString((row?.Value ?? default).Span)}";

    private static string Text(AcceptorReply reply) => reply switch
    {
        AcceptorReply.Promised(var accepted, var value, var floor) =>
            $"P {Text(new AcceptorRow(default, accepted, value))} {floor}",
        AcceptorReply.Report(var accepted, var value, var floor) =>
            $"R {Text(new AcceptorRow(default, accepted, value))} {floor}",
        _ => reply.ToString(),
    };

    private async Task<string?> PlayAsync()
    {
        List<Task> work = [];
        for (var i = 0; i < 3; i++)
        {
            var replica = new OptimisticReplica(new WallClock(_process, offset: 0), _random.NextInt64);
            work.AddRange(UseAsync(replica), UseAsync(replica));
        }

        await Task.WhenAll(work);
        return _violation;
    }

    private async Task UseAsync(OptimisticReplica replica)
    {
        for (var step = 0; step < 40 && _violation is null; step++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(_random.Between(1, 60)), _process.Clock);
            try
            {
                if (_random.Chance(0.02))
                {
                    _database.Crash();
                }

                await (_random.Chance(0.06) ? HoldAsync(replica) : AskAsync(replica, NextBatch()));
            }
            catch (IOException)
            {
                // The outcome is unknown.
            }
        }
    }

    private AcceptorCall[] NextBatch()
    {
        var lane = _random.Next(10);
        var keys = Keys.Where(_ => _random.Chance(0.3)).DefaultIfEmpty(_random.Pick<RegisterKey>(Keys));
        return [.. keys.Select(key => new AcceptorCall(key, lane switch
        {
            < 2 => new AcceptorRequest.Read(1),
            2 => new AcceptorRequest.Erase(
                1, Versions[^1].Rows.GetValueOrDefault(key).Row?.Accepted ?? Ballot.Zero, _random.Between(1, 99)),
            _ when _random.Chance(0.3) => new AcceptorRequest.Prepare(1, NextBallot()),
            _ => NextAccept(NextBallot()),
        }))];
    }

    private Ballot NextBallot() => new((_counter += _random.Next(2)) - _random.Next(3), default);

    /// <summary>A ballot names one value. Every second one is a tombstone, so that it can be erased.</summary>
    private static AcceptorRequest.Accept NextAccept(Ballot ballot) =>
        new(1, ballot, new byte[] { 1, (byte)(ballot.Counter % 2 == 0 ? 2 : 1), (byte)ballot.Counter }, ballot);

    private async Task AskAsync(OptimisticReplica replica, AcceptorCall[] calls)
    {
        var (connection, began, durable) = (_database.Connect(), Versions.Count - 1, _database.Durable);
        try
        {
            var replies = await replica.AskAsync(connection, calls);
            var answered = calls.Zip(replies).Where(static one => one.Second is not AcceptorReply.Failed);
            foreach (var (call, reply) in answered)
            {
                _replies++;
                _violation ??=
                    !Explains(call, reply, began, Versions.Count - 1) ? $"No state gives {Text(reply)} for {call}."
                    : !Explains(call, reply, durable, _database.Durable) ? $"{Text(reply)} for {call} is not on disk."
                    : null;
            }
        }
        finally
        {
            connection.Commits.ForEach(index => CheckCommit(index, calls));
        }
    }

    private Decision Decide(int index, AcceptorCall call) => Acceptor.Decide(
        Versions[index].Head.State.Store.Of(Versions[index].Rows.GetValueOrDefault(call.Key).Row), call.Request);

    /// <summary>True if the rule gives the reply in one of these versions, and its effect is among them too.</summary>
    private bool Explains(AcceptorCall call, AcceptorReply reply, int first, int last) =>
        Enumerable.Range(first, last - first + 1).Any(index => !Versions[index].IsLost
            && Decide(index, call) is var (expected, persist) && Text(expected) == Text(reply)
            && (persist is not { } state || (index < last && Holds(Versions[index + 1], call.Key, state))));

    private static bool Holds(TableVersion version, RegisterKey key, AcceptorState state) =>
        Text(version.Rows.GetValueOrDefault(key).Row) == Text(state.Row)
        && version.Head.State.Store.Floors is var floors
        && floors.Ballot >= state.Floor && floors.Version >= state.VersionFloor;

    private void CheckCommit(int index, AcceptorCall[] calls)
    {
        foreach (var call in calls.Where(call =>
            Versions[index].Rows.GetValueOrDefault(call.Key) != Versions[index - 1].Rows.GetValueOrDefault(call.Key)))
        {
            _violation ??= Decide(index - 1, call).Persist is { } state && Holds(Versions[index], call.Key, state)
                ? null
                : string.Create(CultureInfo.InvariantCulture, $"Commit {index} is no step of the rule for {call}.");
        }
    }

    /// <summary>Holds the replica as a backup does, sometimes for too long, and sometimes without a release.</summary>
    private async Task HoldAsync(OptimisticReplica replica)
    {
        var connection = _database.Connect();
        var (_, held) = await replica.ChangeAsync(
            connection, static head => head.State with { Hold = TimeSpan.FromMilliseconds(75) });
        var snapshot = Versions[connection.Commits[^1]];
        await Task.Delay(TimeSpan.FromMilliseconds(_random.Between(1, 150)), _process.Clock);
        if (_random.Chance(0.9) && await replica.ReleaseAsync(connection, held))
        {
            _holds++;
            _violation ??= Versions[connection.Commits[^1]].Rows == snapshot.Rows ? null : "A hold has seen a write.";
        }
    }
}
