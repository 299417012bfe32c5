using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Records;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A record that some store has accepted. Its times are stamps of the world.</summary>
internal sealed class Vote(Ballot ballot, ReadOnlyMemory<byte> value, long proposedAt)
{
    public Ballot Ballot => ballot;

    public ReadOnlyMemory<byte> Value => value;

    public RegisterRecord Record { get; } = RecordCodec.Decode(value);

    public long ProposedAt => proposedAt;

    public long ChosenAt { get; set; } = long.MaxValue;

    /// <summary>True once a store has erased it.</summary>
    public bool IsErased { get; set; }

    /// <summary>The incarnations that have ever held it.</summary>
    public HashSet<Guid> Holders { get; } = [];

    public SlotSet SlotsIn(Configuration configuration) =>
        SlotSet.Of(Holders.Select(configuration.FindSlot).OfType<int>());

    /// <summary>True if it has a version that the register had already left behind with an older record.</summary>
    public bool Restarts(Vote older) => Record.Version < older.Record.Version
        || (Record.Version == older.Record.Version && older.Record.IsTombstone && !Record.IsTombstone);
}

/// <summary>
/// Watches all disks, and so knows when each record was proposed and chosen. The judges of the jobs compare with this.
/// It also judges each new record, each erasure and each install (rule 44).
/// </summary>
internal sealed class ChosenRecords
{
    private readonly Dictionary<RegisterKey, List<Vote>> _votes = [];
    private readonly Dictionary<(Guid Store, RegisterKey Key), Vote?> _held = [];
    private readonly Dictionary<(Guid Store, RegisterKey Key), Ballot> _erased = [];
    private readonly ClientWorld _world;

    public ChosenRecords(ClientWorld world, StoreEngines engines)
    {
        _world = world;
        engines.Added += engine =>
        {
            engine.Server.RowChanged += key => OnRowChanged(engine.Server.Disk, key);
            engine.Installing += (key, row) => JudgeInstall(engine.Server, key, row);
        };
    }

    /// <summary>Raised when a store erases a record. To drop a leftover is no erasure.</summary>
    public event Action<RegisterKey, Vote>? Erased;

    /// <summary>The registers of which a copy was damaged. A job may report them as unreadable.</summary>
    public HashSet<RegisterKey> Damaged { get; } = [];

    /// <summary>The registers of users.</summary>
    public IEnumerable<RegisterKey> Keys => _votes.Keys.Where(static key => !Registers.SystemKeys.Contains(key));

    public List<Vote> VotesOf(RegisterKey key) => _votes.GetValueOrDefault(key) ?? [];

    /// <summary>Returns the highest record that was chosen by some time; null if there is none.</summary>
    public Vote? FindChosen(RegisterKey key, long time) =>
        VotesOf(key).Where(vote => vote.ChosenAt <= time).MaxBy(static vote => vote.Ballot);

    /// <summary>
    /// True if a power failure at some time could have left a state: it had been proposed, and nothing newer was
    /// chosen (rules 31 to 33).
    /// </summary>
    public bool CouldHaveLeft(RegisterKey key, Snapshot state, long time)
    {
        var chosen = FindChosen(key, time);
        return (chosen is null && !state.Exists) || VotesOf(key).Exists(vote =>
            vote.ProposedAt <= time && !(vote.Ballot < chosen?.Ballot)
            && vote.Record.View.ETag == state.ETag && vote.Record.Payload.Span.SequenceEqual(state.Payload.Span));
    }

    /// <summary>Returns a record that was chosen by some time, is above a store's, and was not deleted since.</summary>
    public Vote? FindMissed(RegisterKey key, StoreDisk disk, long time) =>
        FindChosen(key, time) is { } chosen
        && chosen.Ballot > (disk.Rows.GetValueOrDefault(key)?.Accepted ?? Ballot.Zero)
        && !VotesOf(key).Exists(vote =>
            vote is { Record.IsTombstone: true, ChosenAt: < long.MaxValue } && vote.Ballot >= chosen.Ballot)
            ? chosen
            : null;

    private void OnRowChanged(StoreDisk disk, RegisterKey key)
    {
        var (store, configuration) = (disk.Identity!.Incarnation, disk.Identity.Configuration!);
        var row = disk.Rows.GetValueOrDefault(key);
        if (row is null && _held.GetValueOrDefault((store, key)) is { } gone
            && !configuration.IsLeftover(key, configuration.FindSlot(store)!.Value))
        {
            (_erased[(store, key)], gone.IsErased) = (gone.Ballot, true);
            if (!gone.Record.IsTombstone || configuration.For(key).All.Except(gone.SlotsIn(configuration)).Count > 0)
            {
                _world.Violate($"a record of {key} is erased that is no tombstone, or that a store lacks", key.Text);
            }

            Erased?.Invoke(key, gone);
        }

        if (row is not null && Damaged.Contains(key) && !new ValueChecksum(key).IsIntact(row.Value.Span, row.Accepted))
        {
            return; // Only its promise has changed.
        }

        var vote = _held[(store, key)] = row is { Accepted.IsZero: false } ? FindOrAdd(key, row) : null;
        if (vote is not null && vote.Holders.Add(store) && vote.ChosenAt == long.MaxValue
            && configuration.For(key).IsAcceptQuorum(vote.SlotsIn(configuration)))
        {
            vote.ChosenAt = _world.Stamp();
        }
    }

    private Vote FindOrAdd(RegisterKey key, AcceptorRow row)
    {
        var votes = _votes[key] = VotesOf(key);
        if (votes.FindLast(vote => vote.Ballot == row.Accepted) is not { } found)
        {
            votes.Add(found = new(row.Accepted, row.Value, _world.Stamp()));
            if (FindChosen(key, found.ProposedAt) is { } older && older.Ballot < found.Ballot && found.Restarts(older))
            {
                _world.Violate($"{found.Record.View} of {key} follows the chosen {older.Record.View}", key.Text);
            }
        }
        else if (!found.Value.Span.SequenceEqual(row.Value.Span))
        {
            _world.Violate($"{row.Accepted} names two values of {key}", key.Text);
        }

        return found;
    }

    private void JudgeInstall(ModelServer server, RegisterKey key, AcceptorRow row)
    {
        var (identity, before) = (server.Disk.Identity!, server.Disk.Rows.GetValueOrDefault(key));
        var (vote, view) = (FindOrAdd(key, row), identity.Configuration!.For(key));

        // In a hand-over, the giver decides what is copied, and each shard catches up by itself (rule P4).
        var holders = vote.SlotsIn(identity.Configuration!);
        var isAgreed = view.Holder.IsMoving
            ? view.Halves.Any(half => half.IsQuorum(holders, half.AcceptQuorum))
            : view.IsAcceptQuorum(holders);
        var problem = vote.ChosenAt == long.MaxValue && !isAgreed ? "that no quorum has accepted"
            : ReferenceEquals(before, AcceptorRow.Lost) ? "into a row that has lost its promise"
            : row.Promised < (before?.Promised ?? server.Disk.Floors.Ballot) ? "and forgets its promise"
            : row.Accepted < before?.Accepted ? "over a newer one"
            : row.Accepted < _erased.GetValueOrDefault((identity.Incarnation, key)) ? "that was deleted and erased"
            : null;
        if (problem is not null)
        {
            _world.Violate($"{server.Name} installs a record of {key} {problem}", key.Text);
        }
    }
}
