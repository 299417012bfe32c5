using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Moving;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>A grain storage in the phases <see cref="MovePhase.Prepare"/> and <see cref="MovePhase.Move"/>.</summary>
/// <remarks>
/// <para>
/// One register, the record of the move, says for all silos whether the source or the registers have the states. While
/// it is the source, every read and write there is followed by a read of the record. If the record is unchanged, the
/// operation came before any copy, so every copy includes it.
/// </para>
/// <para>
/// Afterwards a grain sees only what is in a register. An absent register is first created from the source, as a marker
/// if the source has no state. A late write may still change the source, but the first copy wins, and that write is
/// acknowledged only if it is this copy. No register is deleted during a move, so nothing is copied twice.
/// </para>
/// </remarks>
/// <param name="source">The old storage. Its ETags are passed on unchanged, as grains migrate to old silos.</param>
/// <param name="target">The storage in registers.</param>
/// <param name="gate">The move.</param>
/// <param name="serializer">The serializer of the target.</param>
/// <param name="activators">Creates empty states.</param>
/// <param name="proof">Checks every state before it goes into a register.</param>
internal sealed class MovingGrainStorage(
    Lazy<IGrainStorage> source,
    IGrainStorage target,
    MoveGate gate,
    IGrainStorageSerializer serializer,
    IActivatorProvider activators,
    MoveProof proof) : IGrainStorage
{
    /// <summary>It applies before the move too, because an activation may outlast that.</summary>
    public bool GuardTransactions { get; init; }

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    /// <summary>Reads a record whose type is a guess. A copy of it as the wrong type would lose its content.</summary>
    public async Task PeekAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        var call = new Call(stateName, grainId, CancellationToken.None);
        var copy = await HasMovedAsync(call) ? await ReadTargetAsync<T>(call) : null;
        Assign(copy?.ETag is null ? await ReadSourceAsync<T>(call) : copy, grainState);
    }

    public async Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var call = new Call(stateName, grainId, cancellationToken);
        RequireNoVersion<T>(call);
        StorageProbe.Answer(GuardTransactions);
        if (!gate.HasMoved)
        {
            var seen = await ReadSourceAsync<T>(call);
            if (!await HasMovedAsync(call))
            {
                proof.Preview(stateName, grainId, seen.RecordExists ? seen.State : default);
                Assign(seen, grainState);
                return;
            }
        }

        // The target must see the grain's own object, because a read ends the doubt about its earlier write.
        var before = Assign(grainState, new GrainState<T>());
        await target.ReadStateAsync(stateName, grainId, grainState, cancellationToken);
        if (grainState.ETag is null)
        {
            Assign(before, grainState);
            var seen = await ReadSourceAsync<T>(call);
            Assign(await TryCopyAsync(call, seen) ?? await ReadWinnerAsync<T>(call), grainState);
        }
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(new Call(stateName, grainId, cancellationToken), grainState, clear: false);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(new Call(stateName, grainId, cancellationToken), grainState, clear: true);

    /// <summary>Copies a state that had no register. The registers must have taken over.</summary>
    /// <returns>True if it was copied, false if it has a register by now, null if the source has no state.</returns>
    public async Task<bool?> CopyAsync<T>(string stateName, GrainId grainId, CancellationToken cancellationToken)
    {
        var call = new Call(stateName, grainId, cancellationToken);
        var seen = await ReadSourceAsync<T>(call);
        if (!seen.RecordExists)
        {
            return null;
        }

        if (await TryCopyAsync(call, seen, isOfJob: true) is { } copy)
        {
            await ClearIfForgottenAsync(call, copy);
            return true;
        }

        await ReadWinnerAsync<T>(call);
        return false;
    }

    public async Task<bool> IsInSourceAsync<T>(string stateName, GrainId grainId, CancellationToken stop) =>
        (await ReadSourceAsync<T>(new Call(stateName, grainId, stop))).RecordExists;

    /// <summary>Forgetting a grain waits for its activation, but not for a job. It may have missed this copy.</summary>
    private async Task ClearIfForgottenAsync<T>(Call call, IGrainState<T> copy)
    {
        try
        {
            await (await IsForgottenAsync(call) ? ApplyAsync(target, call, copy, clear: true) : Task.CompletedTask);
        }
        catch (InconsistentStateException)
        {
            // A marker or a new state has replaced the copy already.
        }
    }

    private async Task ChangeAsync<T>(Call call, IGrainState<T> state, bool clear)
    {
        RequireNoVersion<T>(call);
        if (await HasMovedAsync(call))
        {
            if (!ETag.TryParse(state.ETag, out var held) || held.IsAbsent)
            {
                state.ETag = await TranslateAsync<T>(call, state.ETag);
            }

            try
            {
                await proof.RequireWriteAsync(call.StateName, call.Grain, clear ? default : state.State);
            }
            catch (Exception failure) when (Outages.IsOutage(failure))
            {
                throw Unavailable(call, failure);
            }

            await ApplyAsync(target, call, state, clear);
            return;
        }

        proof.Preview(call.StateName, call.Grain, clear ? default : state.State);
        var before = Assign(state, new GrainState<T>());

        // In the caller's transaction, a copy could miss this change, or keep it after a rollback.
        await Detached.WithoutTransaction(() => ApplyAsync(source.Value, call, state, clear));
        try
        {
            state.ETag = await ConfirmAsync<T>(call with { Token = CancellationToken.None }, state.ETag);
        }
        catch (Exception failure)
        {
            Assign(before, state);
            throw new GrainStateOutcomeUnknownException(
                $"It is not known whether {call} was {(clear ? "cleared" : "written")}. The source has taken the " +
                $"change, but the registers may have taken over before. Read the state. {failure.Message}");
        }
    }

    /// <summary>Makes sure that a change of the source counts, and returns the ETag for the next change.</summary>
    private async Task<string?> ConfirmAsync<T>(Call call, string? written)
    {
        if (!await HasMovedAsync(call))
        {
            return written;
        }

        // Equal content in another silo's register proves nothing: two activations may both have added 1.
        var seen = await ReadSourceAsync<T>(call);
        return AreSame(seen.ETag, written) && await TryCopyAsync(call, seen) is { } copy
            ? copy.ETag
            : throw new InconsistentStateException("The state was used or copied elsewhere at the same time.");
    }

    /// <summary>Returns the register's ETag for an activation that has read its state from the source.</summary>
    /// <exception cref="InconsistentStateException">The state is not the one that the activation has read.</exception>
    private async Task<string?> TranslateAsync<T>(Call call, string? held)
    {
        var seen = await ReadSourceAsync<T>(call);
        IGrainState<T> current = await ReadTargetAsync<T>(call);
        var copy = current.ETag is null ? await TryCopyAsync(call, seen) : null;
        current = copy ?? (current.ETag is null ? await ReadWinnerAsync<T>(call) : current);
        return AreSame(seen.ETag, held) && (copy is not null || AreSame(seen, current))
            ? current.ETag
            : throw new InconsistentStateException(
                $"Another activation has changed {call}. Its ETag is {current.ETag}, and this activation expected " +
                $"{held ?? "absent"}, from the source of the move.",
                current.ETag,
                held);
    }

    /// <summary>Creates the register from a state of the source; null if another may have been first.</summary>
    private async Task<IGrainState<T>?> TryCopyAsync<T>(Call call, GrainState<T> seen, bool isOfJob = false)
    {
        var copy = Assign(seen, new GrainState<T>());
        copy.ETag = null;
        try
        {
            var record = await gate.AllowCopyAsync(call.Token);
            await proof.RequireCopyAsync(
                call.StateName, call.Grain, seen.RecordExists ? seen.State : default, ReadAgainAsync, isOfJob);
            await ApplyAsync(target, call, copy, clear: !seen.RecordExists);
            if (RefusedStates.CopyOf(call.StateName, call.Grain) is var entry
                && record?.Copies.ContainsKey(entry) == true)
            {
                await gate.UpdateAsync(record => RefusedStates.Remove(record, [entry]), call.Token);
            }

            return copy;
        }
        catch (InconsistentStateException)
        {
            return null;
        }
        catch (GrainStateOutcomeUnknownException failure)
        {
            // Faster silos can hide whose copy was first. That does not matter once the register exists.
            var found = await ReadTargetAsync<T>(call) is { ETag: not null } read
                ? read
                : throw Unavailable(call, failure);
            await (isOfJob && AreSame(seen, found) ? ClearIfForgottenAsync(call, found) : Task.CompletedTask);
            return null;
        }
        catch (Exception failure) when (Outages.IsOutage(failure))
        {
            throw Unavailable(call, failure); // A copy changes no state.
        }

        // After a late write, the two reads would differ in fields that are stored.
        async Task<T?> ReadAgainAsync() => await ReadSourceAsync<T>(call) is var again && AreSame(again.ETag, seen.ETag)
            ? again.State
            : throw new InconsistentStateException($"The source of {call} has changed during its copy.");
    }

    /// <summary>Reads the register after a copy that was refused, or may have been.</summary>
    private async Task<IGrainState<T>> ReadWinnerAsync<T>(Call call) =>
        await ReadTargetAsync<T>(call) is { ETag: not null } current
            ? current
            : throw new InconsistentStateException($"Another activation has locked or deleted {call}.");

    private async Task<bool> HasMovedAsync(Call call)
    {
        try
        {
            return await gate.HasMovedAsync(call.Token);
        }
        catch (Exception failure) when (Outages.IsOutage(failure))
        {
            throw Unavailable(call, failure);
        }
    }

    private async Task<bool> IsForgottenAsync(Call call)
    {
        try
        {
            return await gate.IsForgottenAsync(call.Grain, call.Token);
        }
        catch (Exception failure) when (Outages.IsOutage(failure))
        {
            throw Unavailable(call, failure);
        }
    }

    private async Task<GrainState<T>> ReadSourceAsync<T>(Call call)
    {
        RequireNoVersion<T>(call);
        var create = activators.GetActivator<T>().Create;
        var seen = await Detached.WithoutTransaction(() => new SourceState<T>(create, serializer)
            .ReadAsync(state => source.Value.ReadStateAsync(call.StateName, call.Grain, state, call.Token)));
        return seen.RecordExists && await IsForgottenAsync(call) ? new GrainState<T>(create()) : seen;
    }

    private async Task<GrainState<T>> ReadTargetAsync<T>(Call call)
    {
        var state = new GrainState<T>(activators.GetActivator<T>().Create());
        await target.ReadStateAsync(call.StateName, call.Grain, state, call.Token);
        return state;
    }

    /// <summary>The source stores no versions, and would read an old state as the new class.</summary>
    private static void RequireNoVersion<T>(Call call)
    {
        if (StateClass.Of<T>() is not { IsFirst: true, Problem: null })
        {
            throw new OrleansException(
                $"The class of {call} has a [StateVersion], which the source of a move cannot store. Reach phase " +
                "Done with the former class first.");
        }
    }

    private static Task ApplyAsync<T>(IGrainStorage storage, Call call, IGrainState<T> state, bool clear) => clear
        ? storage.ClearStateAsync(call.StateName, call.Grain, state, call.Token)
        : storage.WriteStateAsync(call.StateName, call.Grain, state, call.Token);

    /// <summary>Both are serialized here, because the order of a hashed collection differs between processes.</summary>
    private bool AreSame<T>(GrainState<T> left, IGrainState<T> right) => left.RecordExists == right.RecordExists
        && (!left.RecordExists || serializer.Serialize(left.State).ToMemory().Span
            .SequenceEqual(serializer.Serialize(right.State).ToMemory().Span));

    private static bool AreSame(string? left, string? right) => (left ?? "") == (right ?? "");

    private static IGrainState<T> Assign<T>(IGrainState<T> from, IGrainState<T> to)
    {
        (to.State, to.ETag, to.RecordExists) = (from.State, from.ETag, from.RecordExists);
        return to;
    }

    private static GrainStateUnavailableException Unavailable(Call call, Exception failure) =>
        new($"The registers for {call} cannot be reached during its move. {failure.Message}");

    private sealed record Call(string StateName, GrainId Grain, CancellationToken Token)
    {
        public override string ToString() => $"the state '{StateName}' of grain {Grain}";
    }
}
