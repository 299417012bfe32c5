using CasPaxos.Acceptors;
using CasPaxos.Orleans.Slots;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Joins a modelled database to the shipped marks of a replica in ADO.NET grain storage.</summary>
internal sealed class StorageAcceptor : IAcceptor, IDisposable
{
    private static readonly TimeSpan StepMax = TimeSpan.FromSeconds(5);

    private readonly SlotSeat _seat;
    private readonly AnswerLedger _ledger;
    private readonly GrainStorageSlotRecords _storage;
    private readonly GrainStorageOpening _opening;

    public StorageAcceptor(SlotSeat seat, AnswerLedger ledger)
    {
        (_seat, _ledger, _storage) = (seat, ledger, new(seat));
        _opening = new(_storage, _storage, seat.Servers, StepMax);
        seat.Servers.Add(seat.Incarnation, new GrainStorageWitness(_storage, new(), _opening, StepMax));
    }

    private ModelServer Server => _seat.Server;

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var (writes, due) = (batch[0].Request is not AcceptorRequest.Read, _ledger.DueAt(Server));
        var clearance = await _opening.AdmitAsync(cancellationToken);
        using var deadline = RunningTime.Limit(StepMax, cancellationToken);
        var (before, replies, after) = await _storage.CallAsync(
            "Batch",
            () => writes && Server.Unfit.IsOn
                ? throw Server.Refusal("it is read-only.")
                : (Server.Disk, Server.Decide(batch), Server.Disk),
            deadline.Token);
        await _opening.ConfirmAsync(clearance, writes, deadline.Token);
        _ledger.Note(new(Server, _seat.Link.Process, writes, before, after), due);
        return replies;
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        throw Server.Refusal("a grain storage cannot list its registers.");

    public void Dispose() => _opening.Dispose();
}
