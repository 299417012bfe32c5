using CasPaxos.Registers;

namespace CasPaxos.Orleans.Direct.Moving;

/// <summary>One silo's access to the record of a move: whether it may use the data, and where the data is.</summary>
/// <param name="subject">What moves.</param>
/// <param name="phase">The phase of this silo.</param>
/// <param name="registers">The registers of the data.</param>
/// <param name="members">The silos.</param>
/// <param name="timeout">The longest time of an operation.</param>
internal sealed class MoveGate(
    MoveSubject subject, MovePhase phase, IRegisterClient registers, IMoveMembers members, TimeSpan timeout)
{
    private readonly RegisterKey _key = subject.Key;
    private readonly Lock _lock = new();
    private volatile Task<MoveRefusal?>? _admission;
    private volatile bool _hasMoved;
    private volatile bool _isCopied;

    public MoveSubject Subject => subject;

    public MovePhase Phase => phase;

    public IMoveMembers Members => members;

    public TimeProvider Time => registers.Time;

    public bool IsAdmitted => _admission is { IsCompletedSuccessfully: true, Result: null };

    /// <summary>True if this silo has seen that the registers have taken over. It never becomes false again.</summary>
    public bool HasMoved => _hasMoved;

    /// <summary>True if this silo has seen <see cref="MoveRecord.IsCopied"/>.</summary>
    public bool IsCopied => _isCopied;

    /// <summary>True if the admission of this silo has ended the move.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>True if the registers could not be reached. The two kinds of clients have two kinds of these.</summary>
    public static bool IsOutage(Exception failure) => failure is RegisterException or RegisterGrainException;

    /// <summary>Checks the phase, and enters this silo in the record. Concurrent callers share one attempt.</summary>
    /// <returns>Null if the silo is admitted.</returns>
    public Task<MoveRefusal?> TryAdmitAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (!IsAdmitted && _admission is null or { IsCompleted: true })
            {
                _admission = Task.Run(EnterAsync, CancellationToken.None); // Not on the scheduler of one grain.
            }

            return _admission!.WaitAsync(cancellationToken);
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
        return HasMoved || await UpdateAsync(static record => record, cancellationToken) is { Stage: > 0 };
    }

    /// <summary>Lets the registers take over, if all silos are prepared for it.</summary>
    /// <returns>Null if they have taken over, now or before.</returns>
    public async Task<MoveRefusal?> TrySwitchAsync(CancellationToken cancellationToken)
    {
        if (HasMoved)
        {
            return null;
        }

        await members.RefreshAsync(cancellationToken);
        MoveRefusal? refusal = null;
        await UpdateAsync(
            record =>
            {
                var live = members.Live;
                refusal = MoveRules.FindRefusal(record, subject, phase, live)
                    ?? MoveRules.FindRefusalOfSwitch(record!, live);
                return refusal is null ? MoveRules.Advance(record!, MoveStage.Moving, Time.GetUtcNow()) : null;
            },
            cancellationToken);
        return refusal;
    }

    /// <summary>Records the counts of a copy job.</summary>
    public Task ReportAsync(string job, CopyCounts counts, CancellationToken cancellationToken) => UpdateAsync(
        record => record is null ? null : record with { Copies = record.Copies.SetItem(job, counts) },
        cancellationToken);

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

    private async Task<MoveRefusal?> EnterAsync()
    {
        var (refusal, ends) = (default(MoveRefusal), false);
        await UpdateAsync(
            record =>
            {
                // Most applications never move. They do not depend on the membership here.
                if (record is null && phase == MovePhase.None)
                {
                    return null;
                }

                refusal = MoveRules.FindRefusal(record, subject, phase, members.Live);
                ends = refusal is null && phase == MovePhase.None && record!.Stage != MoveStage.Ended;
                return refusal is null ? MoveRules.Admit(record, subject, members.Self, phase, Time.GetUtcNow()) : null;
            },
            CancellationToken.None);
        HasEnded = ends;
        return refusal;
    }
}
