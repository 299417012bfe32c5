using System.Runtime.CompilerServices;
using CasPaxos.Changes;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Proposers;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using Microsoft.Extensions.Logging;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using static CasPaxos.Orleans.Storage.StateCall;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Stores each grain state in a register of its own. The ETag of a state is that of its register. Every write and clear
/// is conditional on it, so only one of two activations of a grain can change the state.
/// </summary>
/// <remarks>
/// <para>
/// If the outcome of a write is unknown, the grain's state object stays unchanged, and the storage remembers the
/// operation for as long as the object lives. The next write or clear of this object first repeats that operation under
/// the same id. If it was applied before, this is recognised and is no conflict. If not, it is applied now. If the
/// grain has changed the state since, the new state is then written. So at most one operation of an activation is in
/// doubt, and none is applied twice.
/// </para>
/// <para>
/// A read forgets that operation, and the grain continues with the state that it has read. By default, reads are sealed
/// (rule 20): if a read does not show an earlier write of this activation, or of one that died before it, this write
/// never takes effect.
/// </para>
/// <para>
/// If a call is cancelled before it has sent anything, it ends at once. Later, cancelling only ends the wait, since an
/// accept cannot be revoked. The outcome is then unknown, and the storage remembers the operation before it throws.
/// </para>
/// <para>
/// A state above 1 MiB is stored in parts (rule 35). Only its commit can be in doubt, and is treated like any write.
/// </para>
/// </remarks>
internal sealed partial class CasPaxosGrainStorage(
    string name,
    string serviceId,
    CasPaxosGrainStorageOptions options,
    IRegisterClient registers,
    StateCodec codec,
    IActivatorProvider activators,
    ILogger<CasPaxosGrainStorage> logger,
    Lazy<IGrainContextAccessor?>? contexts = null) : IGrainStorage
{
    /// <summary>By state object: what this activation knows in addition to the object's ETag.</summary>
    private readonly ConditionalWeakTable<object, Progress> _progress = [];

    /// <summary>The state objects whose register may have parts, which their next change leaves unused.</summary>
    private readonly ConditionalWeakTable<object, object?> _large = [];

    private readonly StateMemory _memory = new(registers, options, () => contexts?.Value?.GrainContext?.GrainInstance);
    private readonly StateNames _names = new(serviceId, options, registers, logger);

    /// <summary>Marks and renews states; null to do neither.</summary>
    public StateExpiry? Expiry { get; init; }

    public SharedStates.Storage? Sharing { get; init; }

    /// <summary>Runs the steps of large states, which would otherwise all run on the grain's scheduler.</summary>
    public TaskFactory Background { get; init; } = new(TaskScheduler.Default);

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        StorageProbe.Answer(options.GuardTransactions);
        var call = await CallOfAsync(stateName, grainId, grainState, "read", cancellationToken);
        var found = await ReadAsync(call);
        var (state, exists, version) = codec.Open<T>(call.Key, found, grainState);
        grainState.State = exists && state is not null ? state : New<T>();
        grainState.ETag = VersionedETag.Of<T>(TextOf(found.ETag), version);
        grainState.RecordExists = exists;
        _progress.Remove(grainState);
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var call = await CallOfAsync(stateName, grainId, grainState, "written", cancellationToken);
        if (codec.MustReadFirst(grainState, grainId.Type)
            && await ReadAsync(call) is var found && TextOf(found.ETag) == call.Held)
        {
            codec.Open<T>(call.Key, found, grainState); // With another ETag, the write ends as a conflict.
        }

        using var turn = await _memory.EnterAsync(call.Key.Register, cancellationToken);
        var value = await codec.WriteAsync(grainState, stateName, grainId, call.Key.FullName, cancellationToken);
        turn.Serialized(value.Length);
        var etag = await ChangeAsync(call, value);
        grainState.ETag = VersionedETag.Of<T>(TextOf(etag), codec.ChooseVersion(grainState));
        grainState.RecordExists = true;
    }

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var call = await CallOfAsync(stateName, grainId, grainState, "cleared", cancellationToken);
        var deletes = options.DeletesOnClear && !_names.HidesOthers(grainState);
        var etag = await ChangeAsync(call, deletes ? null : call.NewMarker());
        grainState.ETag = VersionedETag.Of<T>(TextOf(etag), GrainStateRecord.FirstVersion);
        grainState.RecordExists = false;
        codec.Forget(grainState);
        grainState.State = New<T>();
    }

    /// <summary>Changes a register if the grain has seen its latest state.</summary>
    /// <param name="call">The grain's call.</param>
    /// <param name="value">The new value; null to delete the register.</param>
    /// <returns>The new ETag of the register.</returns>
    private async Task<ETag> ChangeAsync(StateCall call, byte[]? value)
    {
        var progress = await ProgressAsync(call);
        if (progress.InDoubt is { } earlier)
        {
            (progress, var isApplied) = earlier.IsApplied
                ? (progress with { InDoubt = null }, true)
                : await FinalizeAsync(call, progress, earlier);
            if (isApplied && earlier.Writes(value))
            {
                return await ConfirmAsync(call, progress, earlier);
            }
        }

        if (value is null && progress.Reached.IsAbsent)
        {
            // Write a marker even if there is no state. Otherwise an earlier first write, of this activation or of a
            // previous one, could still take effect after the clear.
            progress = progress with { Reached = await ChangeAsync(call, call.NewMarker()) };
            _progress.AddOrUpdate(call.Owner, progress);
        }

        var mark = await call.Expiry.BeforeWriteAsync(call, value);
        var (outcome, operation) = (default(Outcome), default(Operation));
        if (!IsLarge(value))
        {
            Change change = value is null
                ? new Change.Delete(progress.Reached)
                : new Change.CompareAndSwap(progress.Reached, mark.Attach(value));
            operation = call.NewOperation(change);
            outcome = await ExecuteAsync(call, operation);
        }

        if (outcome is null || LargeWrite.IsFalseConflict(call.Key.Register, outcome, progress.Reached))
        {
            var found = (outcome as Outcome.Refused)?.Current;
            (outcome, operation) = await ChangeLargeAsync(call, progress.Reached, value, mark, found);
        }

        switch (outcome)
        {
            case Outcome.Applied applied:
                Replaced(call, value);
                return Done(call, value is null ? ETag.Absent : applied.ETag);
            case Outcome.Refused refused:
                throw Conflict(call, refused.Current);
            case Outcome.Unknown unknown:
                var inDoubt = new Try(operation!.Retry(unknown.RetryPosition), value);
                _progress.AddOrUpdate(call.Owner, progress with { InDoubt = inDoubt });
                throw InDoubt(call, unknown.Reason);
            case var other:
                throw Unavailable(call, other);
        }
    }

    /// <summary>Ends a call whose value an earlier operation has written. That one is never sent again.</summary>
    private async Task<ETag> ConfirmAsync(StateCall call, Progress progress, Try applied)
    {
        _progress.AddOrUpdate(call.Owner, progress with { InDoubt = applied with { IsApplied = true } });
        return await call.Expiry.AfterRepetitionAsync(call, applied.Value, progress.Reached) switch
        {
            Outcome.Refused refused => throw Conflict(call, refused.Current),
            Outcome.Unavailable failure => throw InDoubt(call, failure.Reason),
            _ => Done(call, progress.Reached),
        };
    }

    private async Task<(Outcome, Operation?)> ChangeLargeAsync(
        StateCall call, ETag expected, byte[]? value, ExpiryMark mark, Snapshot? found)
    {
        var write = new LargeWrite(registers, call.Key.Register, call.CancellationToken)
        {
            NewOperation = call.NewOperation,
            Timeout = options.TimeLimit.TimeoutFor(registers),
            Mark = mark,
            Found = found,
        };
        try
        {
            var (outcome, commit) = await Background.StartNew(
                () => write.RunAsync(expected, value is null ? default(ReadOnlyMemory<byte>?) : value)).Unwrap();
            return (call.Unfenced(outcome), commit);
        }
        catch (ArgumentException refused)
        {
            throw call.Invalid(refused);
        }
    }

    private void Replaced(StateCall call, byte[]? value)
    {
        if (IsLarge(value))
        {
            _large.AddOrUpdate(call.Owner, null);
        }
        else if (_large.TryGetValue(call.Owner, out _) && _large.Remove(call.Owner))
        {
            PartStore.Find(registers)?.CollectSoon(call.Key.Register, isReplaced: true);
        }
    }

    /// <summary>Finds out whether an earlier operation was applied, and applies it if it still can be.</summary>
    private async Task<(Progress Progress, bool IsApplied)> FinalizeAsync(
        StateCall call, Progress progress, Try earlier)
    {
        var outcome = await ExecuteAsync(call, earlier.Operation);
        switch (await call.Expiry.SettleRepetitionAsync(call, earlier.Operation.Change, outcome))
        {
            // An absent ETag means that somebody else has deleted the register and created it again since that write.
            case Outcome.Applied { ETag: var etag } applied when earlier.Value is not null && etag.IsAbsent:
                throw Conflict(call, applied.Current);
            case Outcome.Applied applied:
                var reached = earlier.Value is null ? ETag.Absent : applied.ETag;
                progress = progress with { Reached = reached, InDoubt = null };
                _progress.AddOrUpdate(call.Owner, progress);
                LogFinalized(name, call.StateName, call.Grain, applied.Recovered);
                Replaced(call, earlier.Value);
                return (progress, true);
            case var other when LargeWrite.IsFalseConflict(call.Key.Register, other, progress.Reached):
                _progress.AddOrUpdate(call.Owner, progress with { InDoubt = null });
                return (progress with { InDoubt = null }, false);
            case Outcome.Refused refused:
                throw Conflict(call, refused.Current);
            case Outcome.Unknown unknown:
                if (Proposal.IsBeyondRecord(unknown))
                {
                    // Only a read ends this doubt. A grain that just writes would fail for as long as it is called.
                    ActivationOf(call.Grain)?.Deactivate(new(DeactivationReasonCode.ApplicationError, unknown.Reason));
                }

                var inDoubt = earlier with { Operation = earlier.Operation.Retry(unknown.RetryPosition) };
                _progress.AddOrUpdate(call.Owner, progress with { InDoubt = inDoubt });
                throw InDoubt(call, unknown.Reason);
            case Outcome.Unavailable unavailable:
                throw InDoubt(call, unavailable.Reason); // The earlier request may still take effect.
            case var other:
                throw registers.ToException(call.Key.Register, other);
        }
    }

    /// <summary>Returns what is remembered of this activation, or else what its state object shows.</summary>
    private async Task<Progress> ProgressAsync(StateCall call)
    {
        if (_progress.TryGetValue(call.Owner, out var known)
            && known.Register == call.Key.Register && known.Held == call.Held)
        {
            return known;
        }

        // No register has ever had an ETag that cannot be parsed, so it is a conflict.
        var reached = ETag.Absent;
        return string.IsNullOrWhiteSpace(call.Held) || ETag.TryParse(call.Held, out reached)
            ? new Progress(call.Key.Register, call.Held, reached, InDoubt: null)
            : throw Conflict(call, await ReadAsync(call));
    }

    private async Task<Snapshot> ReadAsync(StateCall call)
    {
        Change read = call.Fence?.Raised.Contains(call.Key.Register) == false ? new Change.Fence()
            : options.SealedReads ? new Change.SealedRead()
            : new Change.Read();
        var found = await call.Expiry.AfterReadAsync(call, await ExecuteAsync(call, call.NewOperation(read))) switch
        {
            Outcome.Applied applied => applied.Current,
            Outcome.Unknown unknown => throw Unavailable(call, new Outcome.Unavailable(unknown.Reason)), // A fence.
            var other => throw Unavailable(call, other),
        };
        call.Fence?.Raised.Add(call.Key.Register);
        var (etag, inline, _) = LargeValues.Open(call.Key.Register, found);
        return Root.IsRoot(found.Payload.Span) ? await ReadLargeAsync(call, found) : new(etag, inline);
    }

    private async Task<Snapshot> ReadLargeAsync(StateCall call, Snapshot root)
    {
        _large.AddOrUpdate(call.Owner, null);
        var outcome = await Background.StartNew(
            () => LargeValues.TryReadAsync(registers, call.Key.Register, root, call.CancellationToken)).Unwrap();
        return outcome is Outcome.Applied read ? read.Current : throw Unavailable(call, outcome);
    }

    private static bool IsLarge(byte[]? value) => value?.Length > LargeValues.InlineBytes;

    private async Task<Outcome> ExecuteAsync(StateCall call, Operation operation)
    {
        var isRead = operation.Change.IsRead || operation.Change is Change.Fence;
        operation = operation with { OfStorage = operation.Change, IsActivation = isRead && call.Held is null };
        try
        {
            return call.Unfenced(await registers.ExecuteAsync(
                call.Key.Register, operation, options.TimeLimit.TimeoutFor(registers), call.CancellationToken));
        }
        catch (RegisterCanceledException cancelled)
        {
            return cancelled.Outcome; // Treated like a timeout: the caller needs the outcome first.
        }
        catch (ArgumentException refused)
        {
            throw call.Invalid(refused);
        }
    }

    private ETag Done(StateCall call, ETag etag)
    {
        _progress.Remove(call.Owner);
        return etag;
    }

    private InconsistentStateException Conflict(StateCall call, Snapshot stored)
    {
        _progress.Remove(call.Owner);
        stored = stored with { ETag = LargeValues.Open(call.Key.Register, stored).ETag };
        var shared = Sharing?.Use(call.Grain, call.StateName);
        if (shared is null)
        {
            LogConflict(name, call.StateName, call.Grain, call.Held, TextOf(stored.ETag));
        }

        return call.Conflict(name, stored.ETag, shared);
    }

    private Exception InDoubt(StateCall call, string reason)
    {
        LogUnknown(name, call.StateName, call.Grain, call.Verb, reason);
        return call.CancelledOr(new GrainStateOutcomeUnknownException(
            $"It is not known whether the state '{call.StateName}' of grain {call.Grain} was {call.Verb}. Try again, " +
            $"or read the state. {reason}"));
    }

    private Exception Unavailable(StateCall call, Outcome outcome) => outcome is Outcome.Unavailable failure
        ? call.Unavailable(failure)
        : registers.ToException(call.Key.Register, outcome);

    private async ValueTask<StateCall> CallOfAsync<T>(
        string stateName, GrainId grain, IGrainState<T> grainState, string verb, CancellationToken cancellationToken)
    {
        // This comes first, so that a cancelled call does not even serialize the state.
        cancellationToken.ThrowIfCancellationRequested();
        stateName = BuildNames.HasVersions(stateName)
            ? await _names.FindAsync(grainState, grain, stateName, ActivationOf(grain), cancellationToken)
            : stateName;
        if (Sharing?.Use(grain, stateName) is not null && verb != "read")
        {
            await Sharing.RequireWriterAsync(grain, stateName, grainState.ETag, cancellationToken);
        }

        return new(
            grainState,
            stateName,
            grain,
            GrainStateKey.Of(options.KeyPrefix, serviceId, grain, stateName),
            VersionedETag.ToRegister<T>(grainState.ETag),
            verb,
            ActivationFence.IsUsed ? ActivationOf(grain)?.GetComponent<ActivationFence>() : null,
            Expiry?.ForCall<T>(grain.Type, stateName) ?? CallExpiry.None,
            cancellationToken);
    }

    private IGrainContext? ActivationOf(GrainId grain) =>
        contexts?.Value?.GrainContext is { } own && own.GrainId == grain ? own : null;

    private T New<T>() => activators.GetActivator<T>().Create();

    [LoggerMessage(4001, LogLevel.Information,
        "Storage {Name}: another activation has changed state {State} of grain {Grain}. The ETag is {Held} here, and " +
        "{Stored} in the register.")]
    private partial void LogConflict(string name, string state, GrainId grain, string? held, string? stored);

    [LoggerMessage(4002, LogLevel.Warning,
        "Storage {Name}: it is not known whether state {State} of grain {Grain} was {Verb}. {Reason}")]
    private partial void LogUnknown(string name, string state, GrainId grain, string verb, string reason);

    [LoggerMessage(4003, LogLevel.Information,
        "Storage {Name}: the unknown write of state {State} of grain {Grain} is finalized. Applied before: {Before}.")]
    private partial void LogFinalized(string name, string state, GrainId grain, bool before);
}
