using System.Collections.Immutable;
using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;

namespace CasPaxos.Simulation.Clusters;

/// <summary>What a store has made durable. It never changes, so any earlier value is an old copy.</summary>
internal sealed record StoreDisk
{
    /// <summary>Null while the store is empty.</summary>
    public StoredIdentity? Identity { get; init; }

    public Floors Floors { get; init; }

    /// <summary>It is above all promises that the store keeps only in memory.</summary>
    public long Ceiling { get; init; }

    public ImmutableSortedDictionary<RegisterKey, AcceptorRow> Rows { get; init; } =
        ImmutableSortedDictionary<RegisterKey, AcceptorRow>.Empty;

    public ModelJournal Journal { get; init; } = new();

    /// <summary>The marks of its own openings.</summary>
    public IReadOnlyList<OpeningMark> Marks { get; init; } = [];

    /// <summary>The marks that it knows of other stores, by their incarnations.</summary>
    public ImmutableDictionary<Guid, IReadOnlyList<OpeningMark>> Heard { get; init; } = [];

    /// <summary>Why it must never serve again; null if there is no such reason.</summary>
    public string? PutBack { get; init; }

    /// <summary>Null unless it is rejoining.</summary>
    public RejoinClaim? Claim { get; init; }

    /// <summary>The opening of its init, or of its last claim.</summary>
    public Guid ProvedOpening { get; init; }

    /// <summary>True if its last rejoin was that of a second promotion. Only judges may look at this.</summary>
    public bool HasKeptRows { get; init; }

    /// <summary>True if the store can see that its files were copied, until it has served.</summary>
    public bool IsCopy { get; init; }

    /// <summary>In grain storage: the <see cref="ModelServer.Machine"/> on which it has last served.</summary>
    public string? RecordedMachine { get; init; }

    /// <summary>True if it has lost promises or values. Only judges may look at this.</summary>
    public bool IsOld { get; init; }

    /// <summary>Only for a store with an identity.</summary>
    public StoreState State => new(Identity!.Incarnation, Identity.Configuration, Floors);

    public long Epoch => Identity?.Configuration?.Epoch ?? 0;

    public IReadOnlyList<OpeningMark> HeardOf(Guid other) => Heard.GetValueOrDefault(other, []);

    /// <summary>Returns the same data on a standby that was promoted.</summary>
    public StoreDisk Promoted() => this with
    {
        Identity = Identity! with { Displaced = "server", IsPromoted = true, HowToRefill = "Refill it." },
    };

    /// <summary>Returns the disk with a decision of the shipped rules about a register.</summary>
    public StoreDisk With(RegisterKey key, AcceptorState state) => this with
    {
        Floors = new(state.Floor, state.VersionFloor),
        Rows = state.Row is { } row ? Rows.SetItem(key, row) : Rows.Remove(key),
    };

    /// <exception cref="AcceptorUnavailableException">It has another epoch, or is no member.</exception>
    public void RequireEpoch(long epoch)
    {
        if (Epoch != epoch || State.Of(row: null).IsRemoved)
        {
            throw new AcceptorUnavailableException($"It is no member in epoch {epoch}.", mayHaveTakenEffect: false);
        }
    }

    /// <inheritdoc cref="RequireEpoch"/>
    public ScanPage Scan(ScanRequest request)
    {
        RequireEpoch(request.Epoch);
        var rows = Rows
            .Where(row => !(row.Key <= request.After || row.Key > request.Through)
                && row.Key.Text.StartsWith(request.Prefix, StringComparison.Ordinal))
            .Select(row => new ScannedRow(row.Key, row.Value.Accepted, ValueOf(row.Value), row.Value.Promised))
            .ToList();
        return new([.. rows.Take(request.Limit)], Complete: rows.Count <= request.Limit)
        {
            Floors = PromiseMemory.Listed(Floors, Ceiling),
        };

        ReadOnlyMemory<byte> ValueOf(AcceptorRow row) =>
            request.WithValues ? row.Value : row.Value[..Math.Min(row.Value.Length, RecordHead.BytesMax)];
    }
}
