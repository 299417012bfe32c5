using System.Collections.Immutable;
using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>
/// Checks the values that are proposed and chosen for one register: each ballot has one value, and the chosen values
/// form one chain.
/// </summary>
internal sealed class ChosenValues(World world, int register)
{
    private readonly Dictionary<Ballot, Proposal> _proposals = [];
    private readonly List<Proposal> _chosen = []; // In the order of their ballots.
    private readonly List<Proposal> _open = []; // Not chosen, and above all chosen ones.
    private readonly HashSet<Position> _positions = []; // The positions of the chosen records.
    private readonly HashSet<OperationId> _known = [];
    private readonly HashSet<OperationId> _knownChosen = [];
    private readonly HashSet<OperationId> _finalized = [];
    private readonly HashSet<OperationId> _over = []; // Finalized in a chosen record, or finally refused.
    private readonly Dictionary<OperationId, long> _versions = []; // Made in a chosen record.
    private readonly Dictionary<OperationId, ProposerId> _firstProposers = [];

    /// <summary>Checks the sealed reads of the register.</summary>
    public SealedReads Sealed { get; } = new(world, register);

    /// <summary>Called when a proposer sends an accept.</summary>
    public void Proposed(IReplyTarget sender, Effect.Send send, AcceptorRequest.Accept accept)
    {
        if (_proposals.TryGetValue(accept.Ballot, out var other))
        {
            if (!other.Value.Span.SequenceEqual(accept.Value.Span))
            {
                Violate(
                    "one value a ballot", $"{accept.Ballot} is used for {other} and {Describe.Value(accept.Value)}.");
            }
            else if (other.Sender != sender || other.Attempt != send.Attempt)
            {
                Violate("ballot used once", $"Two attempts ask to accept {accept.Ballot}.");
            }

            return;
        }

        var record = RecordCodec.Decode(accept.Value);
        var proposal = new Proposal(sender, send.Attempt, accept, record, send.Configuration);
        _proposals.Add(accept.Ballot, proposal);
        var newest = _chosen.LastOrDefault();
        if (newest is null)
        {
            _open.Add(proposal);
        }
        else if (newest.Ballot < accept.Ballot)
        {
            _open.Add(proposal);
            CheckOrder(newest, proposal);
        }

        Sealed.Proposed(sender, accept.Ballot, proposal.Record);
        Tally(accept.Ballot, proposal.Record);
    }

    /// <summary>Called when an accept is durable at a slot.</summary>
    public void Accepted(int slot, Ballot ballot)
    {
        var proposal = _proposals[ballot];
        proposal.Slots = proposal.Slots.With(slot);
        Consider(proposal);
    }

    /// <summary>Called when a new configuration is decided.</summary>
    public void Decided()
    {
        foreach (var proposal in _open.ToArray())
        {
            Consider(proposal);
        }
    }

    /// <summary>Called when a client learns that an operation will never take effect.</summary>
    public void Refused(OperationId id)
    {
        _over.Add(id);
        if (_versions.ContainsKey(id))
        {
            Violate("refused for good", $"{$"{id}"[..8]} is refused, and was applied.");
        }
    }

    /// <summary>
    /// Called when a proposer answers from a record. It must be chosen, even if a minority holds another one (rule 13).
    /// </summary>
    public void Answered(IReplyTarget proposer, Position position)
    {
        var isAbsent = position.CreationId == RegisterRecord.None.CreationId;
        if (!isAbsent && !_positions.Contains(position))
        {
            Violate(
                "answers are chosen", $"{proposer} answers from {Describe.Position(position)}, which is not chosen.");
        }
    }

    public bool IsEverywhere(Ballot ballot) =>
        _proposals[ballot].Slots == _proposals[ballot].Configuration.All;

    /// <summary>
    /// Checks whether a value is chosen: an accept quorum has it. If no newer value is chosen, a quorum of the newest
    /// configuration is enough, for instance that of one half after a change. Every later attempt finds the value.
    /// </summary>
    private void Consider(Proposal proposal)
    {
        if (!proposal.IsChosen
            && (proposal.Configuration.IsAcceptQuorum(proposal.Slots)
                || (_open.Contains(proposal) && IsHeldByNewest(proposal))))
        {
            proposal.IsChosen = true;
            Sealed.Chosen(proposal.Ballot);
            Choose(proposal);
        }
    }

    private bool IsHeldByNewest(Proposal proposal) => world.Configuration.IsAcceptQuorum(SlotSet.Of(
        proposal.Slots.ToList().Select(slot => world.Configuration.FindSlot(proposal.Configuration.Incarnations[slot]))
            .OfType<int>()));

    private void Choose(Proposal proposal)
    {
        if (world.Trace.IsOn)
        {
            world.Trace.AddChosen(register, proposal.Record, $"chosen: {proposal.Ballot} {proposal}");
        }

        foreach (var finalized in proposal.Record.Recent.Finalized)
        {
            _over.Add(finalized.Id);
        }

        _positions.Add(proposal.Record.Position);
        CheckOnce(proposal.Record);

        // The new value nearly always has the highest ballot. But a late accept may complete the quorum of an older
        // one.
        var place = _chosen.Count;
        while (place > 0 && _chosen[place - 1].Ballot > proposal.Ballot)
        {
            place--;
        }

        _chosen.Insert(place, proposal);
        if (place > 0)
        {
            CheckOrder(_chosen[place - 1], proposal);
        }

        if (place + 1 < _chosen.Count)
        {
            CheckOrder(proposal, _chosen[place + 1]);
        }
        else
        {
            // Values that were only proposed must be based on it too: an accept may still be on its way.
            _open.RemoveAll(other => other.Ballot <= proposal.Ballot);
            _open.ForEach(newer => CheckOrder(proposal, newer));
        }

        if (register == world.ConfigurationRegister && !proposal.Record.IsTombstone)
        {
            world.Decide(ConfigurationCodec.Decode(proposal.Record.Payload.Span).Configuration);
        }
    }

    /// <summary>
    /// An operation makes one version, even if the register is deleted and created again. After it was finalized or
    /// finally refused, it makes none.
    /// </summary>
    private void CheckOnce(RegisterRecord record)
    {
        var version = record.Version - record.Recent.Ids.Length;
        foreach (var id in record.Recent.Ids)
        {
            version++;
            _knownChosen.Add(id);
            if (!_versions.TryAdd(id, version) && _versions[id] != version)
            {
                Violate("applied once", $"{$"{id}"[..8]} made version {_versions[id]} and {version}.");
            }

            if (world.Scenario.ReusesNames
                && _versions.Keys.FirstOrDefault(id.Contradicts) is var other && other != default)
            {
                Violate("one request a name", $"{$"{id}"[..8]} made versions {_versions[other]} and {version}.");
            }

            if (_over.Contains(id))
            {
                Violate("refused for good", $"{$"{id}"[..8]} is over, and made version {version}.");
            }
        }
    }

    /// <summary>The value with the higher ballot must be based on the chosen value with the lower one.</summary>
    private void CheckOrder(Proposal older, Proposal newer)
    {
        var (before, after) = (older.Record, newer.Record);
        var changes = after.Version - before.Version;
        if (changes < 0 || (changes == 0 && before.IsTombstone && !after.IsTombstone))
        {
            Violate(
                "versions never restart",
                $"{newer.Ballot} {newer} follows {older.Ballot} {older}, which is chosen and has that version or a " +
                "later one.");
            return;
        }

        if (before.IsTombstone && world.Scenario.EraseEvery > 0)
        {
            // The tombstone may have been erased since, and the register created again.
            var begunAnew = !after.IsTombstone && after.Version - after.Recent.Ids.Length >= before.Version;
            world.Statistics.Add(Count.RecreatedAfterErase, begunAnew ? 1 : 0);
            return;
        }

        var ids = after.Recent.Ids;
        var descends = changes == 0
            ? after.Payload.Span.SequenceEqual(before.Payload.Span)
                && after.CreationId == before.CreationId
                && ids.AsSpan().SequenceEqual(before.Recent.Ids.AsSpan())
                && after.Recent.Finalized.AsSpan().StartsWith(StillNeeded(before.Recent.Finalized, after))
            : changes > 0 && (before.Recent.Ids.IsEmpty
                || changes >= ids.Length
                || ids[ids.Length - 1 - (int)changes] == before.Recent.Ids[^1]);
        if (!descends)
        {
            Violate(
                "one chain",
                $"{newer.Ballot} {newer} does not descend from {older.Ballot} {older}, which is chosen.");
        }
    }

    /// <summary>
    /// A record keeps a finalized operation as long as it shows all changes since the operation's version.
    /// </summary>
    private static ReadOnlySpan<FinalizedOperation> StillNeeded(
        ImmutableArray<FinalizedOperation> finalized, RegisterRecord record) =>
        finalized.Where(one => one.Version >= record.Version - record.Recent.Shown).ToArray();

    private void Tally(Ballot ballot, RegisterRecord record)
    {
        var statistics = world.Statistics;
        var isNew = false;
        var isAdopted = false;
        foreach (var id in record.Recent.Ids)
        {
            if (_known.Add(id))
            {
                isNew = true;
                _firstProposers.Add(id, ballot.Proposer);
            }
            else
            {
                isAdopted |= !_knownChosen.Contains(id) && _firstProposers[id] != ballot.Proposer;
            }
        }

        statistics.Add(Count.MinorityValuesAdopted, isAdopted ? 1 : 0);
        var isFinalizing = false;
        foreach (var finalized in record.Recent.Finalized)
        {
            isFinalizing |= _finalized.Add(finalized.Id);
        }

        var isAbsence = record.CreationId == RegisterRecord.None.CreationId;
        statistics.Add(Count.Finalizations, isFinalizing ? 1 : 0);
        statistics.Add(Count.IdentityAccepts, isNew || isFinalizing || isAbsence ? 0 : 1);
        statistics.Add(Count.RecordsWithFingerprints, record.Recent.Fingerprints.IsEmpty ? 0 : 1);
        statistics.Add(Count.AbsencesChosen, isAbsence ? 1 : 0);
        statistics.Add(Count.CombinedRounds, isNew && record.Recent.Rounds[^1] > 1 ? 1 : 0);
    }

    private void Violate(string rule, string text) => world.Invariants.Violate(register, rule, text);

    private sealed class Proposal(
        IReplyTarget sender,
        long attempt,
        AcceptorRequest.Accept accept,
        RegisterRecord record,
        Configuration configuration)
    {
        public IReplyTarget Sender => sender;

        public long Attempt => attempt;

        public Ballot Ballot => accept.Ballot;

        public ReadOnlyMemory<byte> Value => accept.Value;

        public RegisterRecord Record => record;

        public Configuration Configuration => configuration;

        public SlotSet Slots { get; set; }

        public bool IsChosen { get; set; }

        public override string ToString() => Describe.Record(record);
    }
}
