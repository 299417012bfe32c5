// These types stand in for those that the shipped code for marks in grain storage names. They only carry requests.
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots.Marks;
using CasPaxos.Simulation.Clusters;
using Orleans.Storage;

namespace CasPaxos.Orleans.Slots;

internal interface IStorageDatabase;

/// <summary>A record as it was read. A write succeeds only while the server still has that very record.</summary>
internal sealed class HeardState(IReadOnlyList<OpeningMark> read)
{
    public IReadOnlyList<OpeningMark> Read => read;

    public HeardRecord State { get; set; } = HeardRecord.From(read);
}

/// <summary>No database of this workload is wiped, so its identity needs no check.</summary>
internal sealed class GrainStorageSlotVerifier
{
    public Func<CancellationToken, Task> AdmitAsync { get; } = static _ => Task.CompletedTask;
}

/// <summary>A driver that reconnects unseen: each call reaches whichever server has the address now.</summary>
internal sealed class GrainStorageSlotRecords(SlotSeat seat) : IStorageDatabase
{
    public Guid Incarnation => seat.Incarnation;

    public string Place => Server.Name;

    public ModelServer Server => seat.Server;

    public AcceptorUnavailableException Refusal(string problem) => Server.Refusal(problem);

    public Task<HeardState> ReadHeardAsync(Guid other, CancellationToken deadline) =>
        CallAsync("Read heard", () => new HeardState(Server.Disk.HeardOf(other)), deadline);

    public async Task WriteHeardAsync(Guid other, HeardState record, CancellationToken deadline)
    {
        var isWritten = await TryWriteAsync(
            "Write heard",
            disk => disk.HeardOf(other).SequenceEqual(record.Read),
            disk => disk with { Heard = disk.Heard.SetItem(other, record.State.ToMarks()) },
            deadline);
        _ = isWritten ? true : throw new InconsistentStateException();
    }

    public Task<bool> TryWriteAsync(
        string what, Func<StoreDisk, bool> isAsRead, Func<StoreDisk, StoreDisk> change, CancellationToken deadline) =>
        CallAsync(
            what,
            () =>
            {
                var isWritten = Server.Unfit.IsOn ? throw Refusal("it is read-only.") : isAsRead(Server.Disk);
                Server.Disk = isWritten ? change(Server.Disk) : Server.Disk;
                return isWritten;
            },
            deadline);

    public async Task<T> CallAsync<T>(string what, Func<T> request, CancellationToken deadline)
    {
        try
        {
            return await seat.Link.CallAsync(what, request, deadline);
        }
        catch (OperationCanceledException late)
        {
            throw new AcceptorUnavailableException($"{Place} does not answer.", mayHaveTakenEffect: true, late);
        }
    }
}

internal sealed class GrainStorageMarks(GrainStorageSlotRecords storage, IStorageDatabase database) : IMarkRecords
{
    public string HowToConfirmServer => $"delete the record of the server in {database}";

    public Task<string> NameServerAsync(CancellationToken deadline) =>
        storage.CallAsync("Name server", () => storage.Server.Machine, deadline);

    public async Task<Revision<string?>> ReadServerAsync(CancellationToken deadline)
    {
        var read = await storage.CallAsync("Read server", () => storage.Server.Disk.RecordedMachine, deadline);
        return new(read, (name, limit) => storage.TryWriteAsync(
            "Write server", disk => disk.RecordedMachine == read, disk => disk with { RecordedMachine = name }, limit));
    }

    public async Task<Revision<StoredMarks>> ReadMarksAsync(CancellationToken deadline)
    {
        var read = await storage.CallAsync("Read marks", () => storage.Server.Disk, deadline);
        return new(new(read.Marks, read.PutBack), (next, limit) => storage.TryWriteAsync(
            "Write marks",
            disk => disk.Marks.SequenceEqual(read.Marks) && disk.PutBack == read.PutBack,
            disk => disk with { Marks = next.Marks, PutBack = next.PutBack },
            limit));
    }

    public AcceptorUnavailableException Refusal(string problem) => storage.Refusal(problem);
}
