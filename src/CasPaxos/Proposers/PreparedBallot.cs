using CasPaxos.Records;

namespace CasPaxos.Proposers;

/// <summary>
/// A ballot for the one-round-trip path (paper §2.2.1). The acceptors promised it with an accept, and the record of
/// that accept is kept with it. The ballot is used for one accept, and is dropped by anything but a confirmed accept
/// (rule 9).
/// </summary>
internal sealed class PreparedBallot
{
    /// <summary>
    /// 250 ms of counters. A slot protects the ballot of a register without a row from the floor only for a while
    /// (<see cref="Acceptors.PromiseMemory"/>). Later, its refusal could leave the outcome unknown (trap T-G8).
    /// </summary>
    private const long AbsentLifetime = 250_000;

    private readonly Configuration _configuration;
    private readonly long? _absentSince;
    private SlotSet _confirmed;

    /// <summary>Takes the ballot that was promised with a chosen accept.</summary>
    public PreparedBallot(AcceptPhase accept)
    {
        (Attempt, Ballot, Record) = (accept.Id, accept.Next, accept.Record);
        (_configuration, _confirmed) = (accept.Configuration, accept.Confirmed);
        WasRefused = accept.Conflict;
    }

    /// <summary>Takes the ballot of a prepare that all slots promised and that needed no accept (rule 20).</summary>
    /// <param name="prepare">The prepare phase.</param>
    /// <param name="record">The record that it found.</param>
    /// <param name="clock">The proposer's clock when the attempt began.</param>
    public PreparedBallot(PreparePhase prepare, RegisterRecord record, long clock)
    {
        _absentSince = prepare.Promises.Highest.AcceptedBallot.IsZero ? clock : null;
        (Attempt, Ballot, Record) = (prepare.Id, prepare.Ballot, record);
        (_configuration, _confirmed) = (prepare.Configuration, prepare.Answered);
    }

    public long Attempt { get; }

    public Ballot Ballot { get; }

    /// <summary>Exactly the accepted record, which is what a prepare would find.</summary>
    public RegisterRecord Record { get; }

    /// <summary>
    /// True if a slot has refused the accept. It may refuse every later one too, while the others are a quorum without
    /// it. Only a prepare gets ahead of its promise.
    /// </summary>
    public bool WasRefused { get; set; }

    /// <summary>True if all slots have promised the ballot, and therefore hold the record.</summary>
    public bool IsEverywhere => _confirmed == _configuration.All;

    /// <summary>True if the ballot is still safe to use, but a new prepare is worth its round trip.</summary>
    public bool IsStale(long clock) =>
        WasRefused || (_absentSince is { } since && Math.Abs(clock - since) > AbsentLifetime);

    public void Confirm(int slot, Ballot promise)
    {
        if (promise == Ballot && _configuration.All.Contains(slot))
        {
            _confirmed = _confirmed.With(slot);
        }
    }

    /// <summary>
    /// True if a prepare quorum of the current configuration has promised the ballot. A prepare would find nothing new.
    /// </summary>
    public bool IsConfirmed(Configuration configuration) =>
        _configuration == configuration && configuration.IsPrepareQuorum(_confirmed);
}
