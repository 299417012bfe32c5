using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Copies;

/// <summary>
/// Asks nodes for their free disk space, before and while registers are copied to them (rule M18). Databases and silent
/// nodes do not tell, and pass. One caller at a time.
/// </summary>
internal sealed class RoomCheck(RegisterClient registers, MembershipOptions options)
{
    /// <summary>Each question makes a store sync once.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>A node that hangs delays the work once in this time.</summary>
    private static readonly TimeSpan AvoidFor = TimeSpan.FromSeconds(20);

    private readonly Dictionary<int, long> _hungAt = [];
    private long? _passedAt;

    /// <summary>Returns the room for registers at a node that offers an empty store.</summary>
    public static long OfEmpty(SlotFacts node) =>
        node.Offer!.FreeBytes - (node.Identity is null ? DiskRoom.NewStore : DiskRoom.FreeMin);

    /// <summary>Checks that a new member has room for the registers of its team.</summary>
    /// <exception cref="ClusterException">It has not.</exception>
    public async Task AdmitAsync(NewMember joining, Configuration planned, CancellationToken stop)
    {
        if (joining.Facts is not { Offer.FreeBytes: > 0 and var free } facts)
        {
            return;
        }

        var halves = planned.Changing.Halves;
        var staying = halves[0].Slots.Intersect(halves[^1].Slots);
        var members = await MeasureAsync(planned, staying.Count > 0 ? staying : halves[0].Slots, stop);
        var lacking = members.Select(static one => one.Store.FileBytes).DefaultIfEmpty().Max() - OfEmpty(facts);
        if (lacking > 0)
        {
            throw new ClusterException(Explain(joining.Address, free, free + lacking), mayPass: true);
        }
    }

    /// <summary>Says which node cannot hold its share of so many bytes, even if they replace all that it has.</summary>
    public async Task<string?> FindRefusalAsync(long bytes, CancellationToken stop)
    {
        var configuration = registers.Configuration;
        foreach (var (slot, store) in await MeasureAsync(configuration, configuration.All, stop))
        {
            var partitions = configuration.Map?.CountOf(configuration.TeamOf(slot).Holder.Team) ?? Partition.Count;
            var needed = (bytes / Partition.Count * partitions) - store.FileBytes + DiskRoom.FreeMin;
            if (store.FreeBytes < needed)
            {
                return Explain(NameOf(configuration, slot), store.FreeBytes, needed);
            }
        }

        return null;
    }

    /// <summary>Call it before each page that is copied to some slots.</summary>
    /// <exception cref="AcceptorUnavailableException">The disk of one of them is almost full.</exception>
    public async Task RequireAsync(Configuration configuration, SlotSet slots, CancellationToken stop)
    {
        if (_passedAt is { } at && registers.Time.GetElapsedTime(at) < Interval)
        {
            return;
        }

        foreach (var (slot, store) in await MeasureAsync(configuration, slots, stop))
        {
            if (store is { FreeBytes: < DiskRoom.FreeMin, Warning: not null })
            {
                throw new AcceptorUnavailableException(
                    Explain(NameOf(configuration, slot), store.FreeBytes, DiskRoom.FreeMin), mayHaveTakenEffect: false);
            }
        }

        _passedAt = registers.Time.GetTimestamp();
    }

    private static string NameOf(Configuration configuration, int slot) =>
        $"replica {slot} ({configuration.Members[slot].Address})";

    private static string Explain(string node, long free, long needed) =>
        $"The disk of {node} has {free / DiskRoom.Mebibyte} MiB free, but copying registers to it needs at least " +
        $"{(needed + DiskRoom.Mebibyte - 1) / DiskRoom.Mebibyte} MiB. Free some space, or enlarge the disk.";

    private async Task<List<(int Slot, StoreFigures Store)>> MeasureAsync(
        Configuration configuration, SlotSet slots, CancellationToken stop)
    {
        using var late = new CancellationTokenSource(Patience, Surroundings.Clock);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stop);
        var calls = new List<(int Slot, Task<SlotStatus> Status)>();
        foreach (var slot in slots)
        {
            if (!(_hungAt.TryGetValue(slot, out var at) && registers.Time.GetElapsedTime(at) < AvoidFor)
                && IJournalSource.From(options.StoreOf(registers, configuration, slot)) is { } node)
            {
                calls.Add((slot, node.StatusAsync(deadline.Token)));
            }
        }

        var measured = new List<(int, StoreFigures)>();
        foreach (var (slot, call) in calls)
        {
            switch (await HealingSurvey.OrNullAsync(call, deadline.Token))
            {
                case null:
                    _hungAt[slot] = registers.Time.GetTimestamp();
                    break;
                case { Serves: true, Store.FreeBytes: 0 }:
                    break; // Its file system does not tell.
                case { Store: { } store }:
                    measured.Add((slot, store));
                    break;
            }
        }

        stop.ThrowIfCancellationRequested();
        return measured;
    }
}
