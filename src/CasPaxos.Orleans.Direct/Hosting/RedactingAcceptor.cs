using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Removes details from the failures of an acceptor. Outcomes and exceptions are sent to clients, and messages from a
/// database, a socket or Orleans may contain internal details. So the original message goes to the log, and the caller
/// gets <see cref="PublicProblems.NotServing"/>. All requests of a silo to acceptors pass through this class.
/// </summary>
internal sealed partial class RedactingAcceptor(int slot, IAcceptor acceptor, ILogger logger, TimeProvider time)
    : IAcceptor, ISnapshotSource, INearAcceptor, IDiskAcceptor
{
    /// <summary>
    /// The shortest time between two log entries, because a slot that is down fails at every request.
    /// </summary>
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    private long _loggedAt; // 0 before the first entry.
    private long _scanLoggedAt; // Separate, because a slot may fail only its scans.

    /// <summary>The store, if it is in grain storage. That it cannot list is no secret, and no failure.</summary>
    public IListsForChanges? Unlisted { get; init; }

    /// <summary>The end of the host. A request that outlives it fails, which is no fault of the slot.</summary>
    public CancellationToken Closed { get; init; }

    public bool IsNear => acceptor is INearAcceptor { IsNear: true };

    public bool IsCold => acceptor is IDiskAcceptor { IsCold: true };

    public bool IsLocked => acceptor is IDiskAcceptor { IsLocked: true };

    public TimeSpan ScanDebt => IDiskAcceptor.DebtOf(acceptor);

    /// <summary>Those of the store itself. Only operators see their failures, so these keep their details.</summary>
    public ISnapshotStore? Snapshots { get; init; }

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        try
        {
            var replies = await acceptor.AskAsync(batch, cancellationToken);
            for (var i = 0; i < replies.Count; i++)
            {
                if (replies[i] is AcceptorReply.Failed)
                {
                    return [.. replies.Select(Translate)];
                }
            }

            return replies;
        }
        catch (Exception failure) when (!IsCancelled(failure, cancellationToken))
        {
            if (!cancellationToken.IsCancellationRequested) // Otherwise the caller stopped waiting.
            {
                Log(failure.Message);
            }

            throw Translate(failure);
        }
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        if (Unlisted is { } store && !(store.ListsForChanges && request.IsOfChange))
        {
            throw new AcceptorUnavailableException(
                $"Replica {slot} is in grain storage, which cannot list its registers.", mayHaveTakenEffect: false);
        }

        try
        {
            return await acceptor.ScanAsync(request, cancellationToken);
        }
        catch (Exception failure) when (!IsCancelled(failure, cancellationToken))
        {
            if (!cancellationToken.IsCancellationRequested && MayLog(ref _scanLoggedAt))
            {
                LogNotListing(logger, slot, failure.Message);
            }

            throw Translate(failure);
        }
    }

    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        try
        {
            return await acceptor.ConfigureAsync(configuration, cancellationToken);
        }
        catch (Exception failure) when (!IsCancelled(failure, cancellationToken))
        {
            Log(failure.Message);
            throw Translate(failure);
        }
    }

    private static bool IsCancelled(Exception failure, CancellationToken cancellationToken) =>
        failure is OperationCanceledException && cancellationToken.IsCancellationRequested;

    private AcceptorReply Translate(AcceptorReply reply)
    {
        if (reply is not AcceptorReply.Failed failed)
        {
            return reply;
        }

        Log(failed.Reason);
        return failed with { Reason = PublicProblems.NotServing };
    }

    /// <summary>Omits the inner exception, because Orleans would send it to the client.</summary>
    private AcceptorUnavailableException Translate(Exception failure) => new(
        $"Replica {slot}: {PublicProblems.NotServing}",
        failure is not AcceptorUnavailableException { MayHaveTakenEffect: false });

    private void Log(string problem)
    {
        if (MayLog(ref _loggedAt))
        {
            LogNotServing(logger, slot, problem);
        }
    }

    private bool MayLog(ref long loggedAt)
    {
        var last = Volatile.Read(ref loggedAt);
        var now = time.GetTimestamp();
        return !Closed.IsCancellationRequested && (last == 0 || time.GetElapsedTime(last, now) >= LogInterval)
            && Interlocked.CompareExchange(ref loggedAt, now, last) == last;
    }

    [LoggerMessage(2013, LogLevel.Warning, "Replica {Slot} does not serve: {Problem}")]
    private static partial void LogNotServing(ILogger logger, int slot, string problem);

    [LoggerMessage(2014, LogLevel.Information, "Replica {Slot} did not answer a listing: {Problem}")]
    private static partial void LogNotListing(ILogger logger, int slot, string problem);
}
