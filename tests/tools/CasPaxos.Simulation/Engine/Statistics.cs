using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>The counters: injected faults, outcomes, and the rare paths that a campaign must have taken.</summary>
internal enum Count
{
    Seeds,
    Events,
    Operations,

    RequestsDropped,
    RepliesDropped,
    MessagesDelayed,
    MessagesDuplicated,
    RequestsNotSent,
    PortTimeouts,
    Partitions,
    OneWayPartitions,
    AcceptorCrashes,
    AcceptorsPutBack,
    AcceptorsMoved,
    CopiesHeldBack,
    ProposerCrashes,
    ProposersForgotten,
    NodesPaused,
    SlowWrites,
    FailedWrites,
    FailedWritesThatTookEffect,
    DuplicateActivations,
    ActivationCrashes,
    EraserCrashes,
    DatabasesLost,
    RowsLost,
    ValuesDamaged,

    Applied,
    Refused,
    Unknown,
    Unavailable,
    Recovered,
    Faulted,

    Retries,
    RetriesBegunTwice,
    TriesThatFollow,
    TriesOvertaken,
    TriesLost,
    AnswersTooLate,
    Abandoned,
    ReadRounds,
    PrepareRounds,
    AcceptRounds,
    OneRoundTrips,
    FailedAttempts,
    Conflicts,
    AttemptsHeldBack,
    CombinedRounds,
    MinorityValuesAdopted,
    IdentityAccepts,
    AbsencesChosen,
    Finalizations,
    FinalizationsFound,
    RecordsWithFingerprints,
    ReadsAnswered,
    SealedReadsAnswered,
    ValuesSummarized,
    NearSlotsMissed,
    AcceptsSealedOut,
    PromisesInMemory,
    PromisesAboveTheClock,
    CeilingsRaised,
    MemoriesLost,
    PromisesSwept,
    RegistersErased,
    ErasuresIncomplete,
    ErasuresTooYoung,
    RecreatedAfterErase,
    DamageFound,
    RequestsFenced,
    RewritesStoppedByDamage,
    SlotNumbersReused,
    ChangesAborted,
    Reconfigurations,
}

/// <summary>The counters of one seed, or the sums of many seeds.</summary>
internal sealed class Statistics
{
    private readonly long[] _counts = new long[Enum.GetValues<Count>().Length];

    public long this[Count count] => _counts[(int)count];

    public void Add(Count count, long by = 1) => _counts[(int)count] += by;

    public void Add(ProposerStatistics proposer)
    {
        Add(Count.ReadRounds, proposer.ReadRounds);
        Add(Count.PrepareRounds, proposer.PrepareRounds);
        Add(Count.AcceptRounds, proposer.AcceptRounds);
        Add(Count.OneRoundTrips, proposer.OneRoundTrips);
        Add(Count.FailedAttempts, proposer.FailedAttempts);
        Add(Count.Conflicts, proposer.Conflicts);
    }

    public void Add(Statistics other)
    {
        for (var i = 0; i < _counts.Length; i++)
        {
            _counts[i] += other._counts[i];
        }
    }
}
