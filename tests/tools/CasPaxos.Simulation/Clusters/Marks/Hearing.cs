using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Listens while the shipped code asks the witnesses of a store, and judges its verdict by rule 5.</summary>
/// <param name="world">The time.</param>
/// <param name="own">The store's incarnation.</param>
/// <param name="members">The configuration by which it is admitted.</param>
internal sealed class Hearing(ClientWorld world, Guid own, Configuration members)
{
    /// <summary>The shipped code may have given up on a later answer.</summary>
    private const double PromptSeconds = 1;

    private readonly List<OpeningMark> _known = [];
    private readonly HashSet<Guid> _answered = [own];
    private readonly HashSet<Guid> _told = [own];
    private readonly Configuration _team = members.TeamOf(members.FindSlot(own) ?? -1);
    private bool _hasUnreadable;

    public Dictionary<Guid, ISlotWitness> Watch(Dictionary<Guid, ISlotWitness> witnesses) =>
        witnesses.ToDictionary(static one => one.Key, ISlotWitness (one) => new Watched(this, one.Key, one.Value));

    /// <summary>Says why the store must not serve after these answers; null if it may.</summary>
    public string? FindObjection(StoreDisk disk)
    {
        // A new member does not wait for further answers once it has enough.
        var waitsForAll = disk.Marks.Count > 0 || disk.IsCopy;
        if (waitsForAll && _known.Exists(Lacks))
        {
            return "a witness has reported a mark that it lacks";
        }

        if (waitsForAll && _hasUnreadable)
        {
            return "the answer of a witness could not be read";
        }

        if (_team.Halves.Any(half => VotesIn(half) < Math.Min(half.PrepareQuorum, half.AcceptQuorum)))
        {
            return "too few witnesses have confirmed it";
        }

        return disk.IsCopy && _team.All.ToList().Exists(slot => !_told.Contains(members.Incarnations[slot]))
            ? "it is a copy, and a member has not stored its first mark"
            : null;

        bool Lacks(OpeningMark mark) => !disk.Marks.Any(one => one.Opening == mark.Opening && one.Mark >= mark.Mark);
    }

    /// <summary>Another shard can refuse a store, but cannot confirm it (rule P12).</summary>
    private int VotesIn(Half half) => _answered.Select(members.FindSlot)
        .Where(slot => slot is null || _team.All.Contains(slot.Value))
        .Sum(slot => Math.Max(1, half.WeightOf(slot ?? -1)));

    private async Task<IReadOnlyList<OpeningMark>> HearAsync(
        Guid witness, OpeningMark? mark, Task<IReadOnlyList<OpeningMark>> answer)
    {
        var promptUntil = mark is null ? world.Now + PromptSeconds : 0;
        try
        {
            var known = await answer;
            _known.AddRange(world.Now < promptUntil ? known : []);
            (mark is null ? _answered : _told).Add(witness);
            return known;
        }
        catch (AcceptorUnavailableException failure) when (world.Now < promptUntil)
        {
            _known.AddRange((failure.InnerException as UnfitWitnessException)?.Known ?? []);
            _hasUnreadable |= failure.InnerException is InvalidCastException;
            throw;
        }
    }

    private sealed class Watched(Hearing hearing, Guid incarnation, ISlotWitness witness) : ISlotWitness
    {
        public Task<IReadOnlyList<OpeningMark>> HearAsync(
            Guid other, OpeningMark? mark, CancellationToken cancellationToken) =>
            hearing.HearAsync(incarnation, mark, witness.HearAsync(other, mark, cancellationToken));
    }
}
