using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>
/// Passes each batch on to a store that has a bounded queue and a group commit of its own. An
/// <see cref="AcceptorQueue"/> in front of it would only cost CPU time. The metrics are the same as with one.
/// </summary>
internal sealed class UnqueuedStore(int slot, IAcceptor store, RegisterClientOptions options)
{
    private readonly LaneTags _writes = new(slot, "write", options.Hop);
    private readonly LaneTags _reads = new(slot, "read", options.Hop);
    private readonly LaneTags _erasures = new(slot, "erase", options.Hop);
    private readonly RegisterTelemetry _telemetry = RegisterTelemetry.Of(options.HostEnvironment);

    /// <summary>Returns one reply for each call. Never throws.</summary>
    /// <param name="calls">One or more, with the same lane and epoch.</param>
    public async Task<AcceptorReply[]> AskAsync(IReadOnlyList<AcceptorCall> calls)
    {
        var began = Stopwatch.GetTimestamp();
        _telemetry.Sent(TagsOf(calls[0].Request), calls.Count);
        try
        {
            var replies = await store.AskAsync(calls, CancellationToken.None);
            _telemetry.Answered(TagsOf(calls[0].Request), began, answered: true);
            return replies as AcceptorReply[] ?? [.. replies];
        }
        catch (Exception failure)
        {
            _telemetry.Answered(TagsOf(calls[0].Request), began, answered: false);
            var failed = new AcceptorReply.Failed(
                failure is not AcceptorUnavailableException { MayHaveTakenEffect: false }, failure.Message);
            return [.. calls.Select(_ => failed)];
        }
    }

    private ref readonly LaneTags TagsOf(AcceptorRequest request) =>
        ref request is AcceptorRequest.Read ? ref _reads
        : ref request is AcceptorRequest.Erase ? ref _erasures
        : ref _writes;
}
