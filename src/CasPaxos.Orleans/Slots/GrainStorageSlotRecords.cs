using System.Globalization;
using System.Security.Cryptography;
using CasPaxos.AdoNet;
using CasPaxos.Orleans.Migration;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Acceptors;
using Orleans.Storage;

namespace CasPaxos.Orleans.Slots;

/// <summary>
/// The records of one slot in an Orleans grain storage: how they are named, and what a failure of the storage means.
/// </summary>
/// <remarks>
/// At most <see cref="CallsUnderWayMax"/> calls run at the same time. A call that timed out counts until the storage
/// has finished it, so a storage that hangs cannot collect more calls than that. Marks have as much room again, because
/// the writes of other slots wait for them.
/// </remarks>
#pragma warning disable CA1001 // The semaphore holds nothing to give back: its wait handle is never asked for.
internal sealed class GrainStorageSlotRecords(IGrainStorage storage, string name, int slot, CasPaxosSlotOptions options)
#pragma warning restore CA1001
{
    public const int CallsUnderWayMax = 16;
    public const string ServerState = StorageServerRow.State;

    private const string RegisterState = "caspaxos.register";
    private const string SlotState = "caspaxos.slot";
    private const string HeardState = "caspaxos.heard";
    private const string MarksState = "caspaxos.marks";

    private static readonly GrainType RegisterType = GrainType.Create(RegisterState);
    private static readonly GrainType SlotType = GrainType.Create(SlotState);
    private static readonly GrainType HeardType = GrainType.Create(HeardState);

    private readonly SemaphoreSlim _room = new(CallsUnderWayMax);
    private readonly SemaphoreSlim _roomForMarks = new(CallsUnderWayMax);

    /// <summary>The states that a listing reads.</summary>
    public static IReadOnlyList<string> ListedStates { get; } = [RegisterState, SlotState];

    public string Name => name;

    public int Slot => slot;

    public Guid Incarnation { get; } = options.Incarnation.GetValueOrDefault();

    /// <summary>What the options state about the storage's reads; null if they state nothing.</summary>
    public bool? LinearizableReads => options.LinearizableReads;

    /// <summary>The type of the storage provider.</summary>
    public Type Kind => storage.GetType();

    /// <summary>The slot and its storage, for messages.</summary>
    public string Place { get; } = $"Replica {slot} in grain storage '{name}'";

    public Task<SlotState<Acceptors.AcceptorRecord>> ReadAsync(RegisterKey key, CancellationToken deadline) =>
        EitherFormat.ReadRegisterAsync(
            () => ReadAsync<Acceptors.AcceptorRecord>(RegisterState, IdOf(key), deadline),
            () => ReadAsync<FirstAcceptorRecord>(RegisterState, IdOf(key), deadline));

    public Task WriteAsync(RegisterKey key, SlotState<Acceptors.AcceptorRecord> state, CancellationToken deadline) =>
        WriteAsync(RegisterState, IdOf(key), state, deadline);

    public Task<SlotState<SlotRecord>> ReadSlotAsync(CancellationToken deadline) => EitherFormat.ReadSlotAsync(
        () => ReadAsync<SlotRecord>(SlotState, IdOfSlot(), deadline),
        () => ReadAsync<CasPaxos.Orleans.SlotRecord>(SlotState, IdOfSlot(), deadline));

    public Task WriteSlotAsync(SlotState<SlotRecord> state, CancellationToken deadline) =>
        WriteAsync(SlotState, IdOfSlot(), state, deadline);

    /// <summary>The marks of another slot that this slot remembers.</summary>
    public Task<SlotState<HeardRecord>> ReadHeardAsync(Guid other, CancellationToken deadline) =>
        ReadAsync<HeardRecord>(HeardState, IdOfHeard(other), deadline);

    public Task WriteHeardAsync(Guid other, SlotState<HeardRecord> state, CancellationToken deadline) =>
        WriteAsync(HeardState, IdOfHeard(other), state, deadline);

    public Task<SlotState<MarksRecord>> ReadMarksAsync(CancellationToken deadline) =>
        ReadAsync<MarksRecord>(MarksState, IdOfOwn(MarksState), deadline);

    public Task WriteMarksAsync(SlotState<MarksRecord> state, CancellationToken deadline) =>
        WriteAsync(MarksState, IdOfOwn(MarksState), state, deadline);

    public Task<SlotState<ServerRecord>> ReadServerAsync(CancellationToken deadline) =>
        ReadAsync<ServerRecord>(ServerState, IdOfOwn(ServerState), deadline);

    public Task WriteServerAsync(SlotState<ServerRecord> state, CancellationToken deadline) =>
        WriteAsync(ServerState, IdOfOwn(ServerState), state, deadline);

    /// <summary>Asks the database behind the storage for its server, within the same bounds as a read.</summary>
    public async Task<string> NameServerAsync(IStorageDatabase database, CancellationToken deadline)
    {
        var server = "";
        await ReadAsync(ServerState, async () => server = await database.NameServerAsync(deadline), deadline);
        return server;
    }

    public bool IsSlot(StoredRecord record) => record.State == SlotState && record.Id == IdOfSlot().Key.ToString();

    public bool IsRegister(StoredRecord record) =>
        record.State == RegisterState && record.Id.StartsWith(Prefix, StringComparison.Ordinal);

    public bool IsIdOf(RegisterKey key, StoredRecord record) => record.Id == IdOf(key).Key.ToString();

    /// <summary>Returns the exception with which the slot refuses to serve.</summary>
    public AcceptorUnavailableException Refusal(string problem) =>
        new($"{Place} refuses to serve: {problem}", mayHaveTakenEffect: false);

    private string Prefix => Incarnation.ToString("N", CultureInfo.InvariantCulture);

    private async Task<SlotState<T>> ReadAsync<T>(string stateName, GrainId id, CancellationToken deadline)
        where T : class, new()
    {
        var state = new SlotState<T>(new T());
        await ReadAsync(stateName, () => storage.ReadStateAsync(stateName, id, state, deadline), deadline);
        return state;
    }

    private async Task ReadAsync(string stateName, Func<Task> read, CancellationToken deadline)
    {
        try
        {
            await RunAsync(stateName, read, deadline);
        }
        catch (Exception failure) when (failure is not AcceptorUnavailableException)
        {
            throw Unavailable("cannot be read", failure, mayHaveTakenEffect: false);
        }
    }

    /// <summary>Writes a record that was read before, with its changes.</summary>
    /// <exception cref="InconsistentStateException">Another writer was faster; nothing was written.</exception>
    private async Task WriteAsync<T>(
        string stateName, GrainId id, SlotState<T> state, CancellationToken deadline)
        where T : class, new()
    {
        try
        {
            await RunAsync(stateName, () => storage.WriteStateAsync(stateName, id, state, deadline), deadline);
        }
        catch (Exception failure) when (failure is not AcceptorUnavailableException and not InconsistentStateException)
        {
            throw Unavailable("did not confirm a write", failure, mayHaveTakenEffect: true);
        }
    }

    private async Task RunAsync(string stateName, Func<Task> call, CancellationToken deadline)
    {
        var room = stateName is RegisterState or SlotState ? _room : _roomForMarks;
        try
        {
            await room.WaitAsync(deadline);
        }
        catch (OperationCanceledException failure)
        {
            throw Unavailable("is busy", failure, mayHaveTakenEffect: false);
        }

        // Some storages ignore the cancellation token. Such a call continues after the deadline, and nobody awaits it.
        var running = HoldRoomAsync(room, call);
        try
        {
            await running.WaitAsync(deadline);
        }
        catch (OperationCanceledException)
        {
            running.Ignore();
            throw;
        }
    }

    private static async Task HoldRoomAsync(SemaphoreSlim room, Func<Task> call)
    {
        try
        {
            await Detached.Start(call); // The storage would enlist in the transaction of a caller.
        }
        finally
        {
            room.Release();
        }
    }

    private AcceptorUnavailableException Unavailable(string what, Exception failure, bool mayHaveTakenEffect)
    {
        var why = failure is OperationCanceledException ? "no answer in time" : AdoNetFailures.Causes(failure);
        return new AcceptorUnavailableException($"{Place} {what}: {why}", mayHaveTakenEffect, failure);
    }

    /// <summary>
    /// Uses a hash of fixed length, because storages limit the length and the characters of ids. The record contains
    /// the key itself, which is compared. The id starts with the incarnation, so that several clusters, or several
    /// incarnations of one slot, can share a storage. The dot ensures that nothing parses the id as a number or a GUID.
    /// </summary>
    private GrainId IdOf(RegisterKey key) => GrainId.Create(
        RegisterType,
        $"{Prefix}.{Convert.ToHexStringLower(SHA256.HashData(key.ToUtf8()))}");

    private GrainId IdOfSlot() => GrainId.Create(SlotType, $"slot.{Prefix}");

    private GrainId IdOfOwn(string stateName) => GrainId.Create(stateName, $"slot.{Prefix}");

    private GrainId IdOfHeard(Guid other) => GrainId.Create(HeardType, $"{Prefix}.{other:N}");
}
