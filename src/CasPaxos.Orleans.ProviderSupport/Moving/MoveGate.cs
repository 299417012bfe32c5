using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Moving;

/// <summary>One silo's access to the record of a move: whether it may use the data, and where the data is.</summary>
/// <param name="subject">What moves.</param>
/// <param name="phase">The phase of this silo.</param>
/// <param name="registers">The registers of the data.</param>
/// <param name="members">The silos.</param>
/// <param name="timeout">The longest time of an operation.</param>
internal sealed class MoveGate(
    MoveSubject subject, MovePhase phase, IRegisterClient registers, IMoveMembers members, TimeLimit timeout)
{
    private readonly RegisterKey _key = subject.Key;
    private readonly Lock _lock = new();
    private volatile Task<MoveRefusal?>? _entry;
    private volatile bool _hasMoved;
    private volatile bool _isCopied;

    public MoveSubject Subject => subject;

    public MovePhase Phase => phase;

    public IMoveMembers Members => members;

    public TimeProvider Time => registers.Time;

    public bool IsAdmitted => _entry is { IsCompletedSuccessfully: true, Result: null };

    /// <summary>True if this silo has seen that the registers have taken over. It never becomes false again.</summary>
    public bool HasMoved => _hasMoved;

    /// <summary>True if this silo has seen <see cref="MoveRecord.IsCopied"/>.</summary>
    public bool IsCopied => _isCopied;

    /// <summary>True if the entry of this silo has ended the move.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Checks the phase, and enters this silo in the record. Concurrent callers share one attempt.</summary>
    /// <returns>Null if the silo is admitted.</returns>
    public Task<MoveRefusal?> TryAdmitAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (!IsAdmitted && _entry is null or { IsCompleted: true })
            {
                _entry = Detached.Run(EnterAsync); // Not on the scheduler of one grain.
            }

            return _entry!.WaitAsync(cancellationToken);
        }
    }

    /// <exception cref="OrleansConfigurationException">The silo is in a wrong phase.</exception>
    public async Task AdmitAsync(CancellationToken cancellationToken)
    {
        if (!IsAdmitted && await TryAdmitAsync(cancellationToken) is { } refusal)
        {
            throw ToException(refusal);
        }
    }

    /// <summary>
    /// Returns true if the registers have taken over. False comes from a quorum: whatever this silo has read from the
    /// source or written to it before the call was there before any copy was made.
    /// </summary>
    public async Task<bool> HasMovedAsync(CancellationToken cancellationToken)
    {
        await AdmitAsync(cancellationToken);
        return HasMoved || await ReadAsync(cancellationToken) is { Stage: > 0 };
    }

    /// <summary>
    /// Call it after a register was found absent, and before it is created from the source. The move can end without a
    /// silo that was declared dead. If that silo still runs, it must not copy what was deleted since.
    /// </summary>
    /// <returns>The record.</returns>
    /// <exception cref="OrleansConfigurationException">The move has ended.</exception>
    public async Task<MoveRecord?> AllowCopyAsync(CancellationToken cancellationToken)
    {
        var record = await ReadAsync(cancellationToken);
        return record is { Stage: MoveStage.Ended } ? throw ToException(MoveRules.Ended) : record;
    }

    /// <summary>True if a grain was forgotten, so that the source's states of it no longer count.</summary>
    public async Task<bool> IsForgottenAsync(GrainId grain, CancellationToken cancellationToken) => HasMoved
        && (await registers.ReadAsync(subject.ForgottenKeyOf(grain).Register, timeout, cancellationToken)).Exists;

    /// <summary>Lets the registers take over, if all silos are prepared for it.</summary>
    /// <returns>Null if they have taken over, now or before.</returns>
    public async Task<MoveRefusal?> TrySwitchAsync(CancellationToken cancellationToken)
    {
        if (HasMoved)
        {
            return null;
        }

        // Again, because a restore, or a silo without a phase, may have written since the move began.
        var earlier = await FindEarlierAsync(cancellationToken);
        earlier = earlier is null || await HasSiblingMovedAsync(cancellationToken) ? null : earlier;
        await members.RefreshAsync(cancellationToken);
        MoveRefusal? refusal = null;
        await UpdateAsync(
            record =>
            {
                var live = members.Live;
                refusal = MoveRules.FindRefusal(record, subject, phase, live)
                    ?? MoveRules.FindRefusalOfSwitch(record!, live)
                    ?? (record!.Stage == MoveStage.Prepared ? earlier : null);
                return refusal is null ? MoveRules.Advance(record!, MoveStage.Moving, Time.GetUtcNow()) : null;
            },
            cancellationToken);
        return refusal;
    }

    /// <summary>Records the counts of a copy job.</summary>
    public Task ReportAsync(string job, CopyCounts counts, CancellationToken cancellationToken) =>
        UpdateAsync(MoveRecord.Report(KeyValuePair.Create(job, counts)), cancellationToken);

    /// <summary>See <see cref="MoveRecord.UpdateAsync"/>.</summary>
    public async Task<MoveRecord?> UpdateAsync(
        Func<MoveRecord?, MoveRecord?> change, CancellationToken cancellationToken)
    {
        var record = await MoveRecord.UpdateAsync(registers, _key, change, timeout, cancellationToken);
        if (record is { Stage: > MoveStage.Prepared })
        {
            _hasMoved = true;
            if (record.IsCopied)
            {
                _isCopied = true;
            }
        }

        return record;
    }

    public OrleansConfigurationException ToException(MoveRefusal refusal) =>
        new($"This silo cannot use {subject} with MovePhase {phase}. {refusal.Reason}");

    private Task<MoveRecord?> ReadAsync(CancellationToken cancellationToken) =>
        UpdateAsync(static record => record, cancellationToken);

    private async Task<MoveRefusal?> EnterAsync()
    {
        var before = await ReadAsync(CancellationToken.None);
        if (phase == MovePhase.None && before is null or { Stage: MoveStage.Ended })
        {
            return null; // Most applications never move. They do not depend on the membership here.
        }

        var earlier = before is null && phase == MovePhase.Prepare ? await FindEarlierAsync(default) : null;
        if (phase is MovePhase.Done or MovePhase.None)
        {
            await members.RefreshAsync(CancellationToken.None); // An old snapshot would miss a silo that lags.
        }

        var (refusal, ends) = (default(MoveRefusal), false);
        await UpdateAsync(
            record =>
            {
                // The refresh may have missed a silo that has entered itself since.
                var newcomers = record?.Silos.Keys.Except(before?.Silos.Keys ?? []) ?? [];
                refusal = (record is null ? earlier : null)
                    ?? MoveRules.FindRefusal(record, subject, phase, members.Live.Union(newcomers).ToHashSet());
                ends = refusal is null && phase == MovePhase.None && record is { Stage: not MoveStage.Ended };
                return refusal is null ? MoveRules.Admit(record, subject, members.Self, phase, Time.GetUtcNow()) : null;
            },
            CancellationToken.None);
        HasEnded = ends;
        return refusal;
    }

    private async Task<MoveRefusal?> FindEarlierAsync(CancellationToken cancellationToken) =>
        await registers.ListAllAsync(subject.DataPrefix, cancellationToken).Take(1).ToListAsync(cancellationToken)
            is [var found]
            ? MoveRules.RefuseEarlier(subject, found.Key)
            : null;

    /// <summary>True if another storage with the same prefix has switched. It has found the registers empty.</summary>
    private async Task<bool> HasSiblingMovedAsync(CancellationToken cancellationToken) =>
        (await MoveRecord.ListAsync(registers, subject.Service, cancellationToken)).Exists(
            other => other.Record.Subject.KeyPrefix == subject.KeyPrefix && other.Record.Stage > MoveStage.Prepared);
}
