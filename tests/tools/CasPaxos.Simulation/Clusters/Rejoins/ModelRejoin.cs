using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A modelled database during a rejoin. It checks what the real ones check, and nothing else.</summary>
internal sealed class ModelRejoin(ServerLink link, Func<SlotFacts> describe) : IRejoinTables
{
    private ModelServer Server => link.Server;

    private string Start => $"{Server.Opening}";

    public Task<RejoinCandidate?> ExamineAsync(CancellationToken cancellationToken) => link.CallAsync(
        "Examine",
        () => IRejoinTables.FindSpent(describe()) is { } found
            ? found with { Start = Start, Claim = Server.Disk.Claim }
            : null,
        cancellationToken);

    public Task<IReadOnlyList<OpeningMark>> RecallAsync(Guid other, CancellationToken cancellationToken) =>
        link.CallAsync("Recall", () => Server.Disk.HeardOf(other), cancellationToken);

    public Task<AcceptorRow?> ReadAsync(string start, RegisterKey key, CancellationToken cancellationToken) =>
        link.CallAsync(
            "Stand in",
            () => start != Start ? throw Server.Refusal("it has changed.")
                : Server.Disk.Rows.GetValueOrDefault(key) is { } row ? row with { Promised = row.Accepted }
                : null,
            cancellationToken);

    public Task ClaimAsync(Guid held, RejoinClaim claim, CancellationToken cancellationToken) => link.CallAsync(
        "Claim",
        () => Server.Disk = Server.Disk is { Identity: { } own } disk && own.Incarnation == held
            && claim.Start == Start && describe().IsSpent
                ? disk with
                {
                    Identity = own with { Incarnation = claim.Incarnation, Displaced = null, IsPromoted = false },
                    PutBack = IRejoinTables.Rejoining,
                    Claim = claim,
                    ProvedOpening = Server.Opening,
                    IsOld = true,
                }
                : throw Server.Refusal("it has changed."),
        cancellationToken);

    public Task<ScanPage> ScanAsync(
        RejoinClaim claim, RegisterKey? after, int limit, CancellationToken cancellationToken) => link.CallAsync(
        "List own rows",
        () =>
        {
            var rows = Require(claim).Rows.Where(row => !(row.Key <= after)).Select(static row => new ScannedRow(
                row.Key,
                row.Value.Accepted,
                row.Value.Value[..Math.Min(row.Value.Value.Length, RecordHead.BytesMax)],
                row.Value.Promised)).ToList();
            return new ScanPage([.. rows.Take(limit)], Complete: rows.Count <= limit);
        },
        cancellationToken);

    public Task WriteAsync(
        RejoinClaim claim, IReadOnlyList<(RegisterKey Key, AcceptorRow? Row)> rows, CancellationToken cancellationToken)
        => link.CallAsync(
            "Reconcile",
            () => Server.Disk = rows.Aggregate(Require(claim), static (disk, one) => disk with
            {
                Rows = one.Row is null ? disk.Rows.Remove(one.Key) : disk.Rows.SetItem(one.Key, one.Row),
            }),
            cancellationToken);

    /// <summary>The caller gives up on a request that the server defers, which may still take effect.</summary>
    public async Task FinishAsync(
        RejoinClaim claim, Configuration fence, Floors floors, CancellationToken cancellationToken)
    {
        try
        {
            await link.CallAsync("Finish", () => Finish(claim, fence, floors), cancellationToken)
                .WaitAsync(TimeSpan.FromSeconds(1), Surroundings.Clock, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw new AcceptorUnavailableException($"{Server.Name}: no answer in time.", mayHaveTakenEffect: true);
        }
    }

    public void Dispose()
    {
    }

    private void Finish(RejoinClaim claim, Configuration fence, Floors floors)
    {
        Server.Disk = Require(claim) with
        {
            Identity = Server.Disk.Identity! with { Configuration = fence },
            Floors = Server.Disk.Floors.Merge(floors),
            PutBack = null,
            Claim = null,
            IsOld = false,
            HasKeptRows = SecondPromotion.KeepsRows(claim),
        };
        Server.Serves = false;
    }

    private StoreDisk Require(RejoinClaim claim) =>
        Server.Disk.Claim?.Incarnation == claim.Incarnation && claim.Start == Start
            ? Server.Disk
            : throw Server.Refusal("it has no such claim.");
}
