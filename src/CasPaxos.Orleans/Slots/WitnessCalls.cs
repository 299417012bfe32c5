using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Registers.Slots.Marks;

namespace CasPaxos.Orleans.Slots;

/// <summary>
/// Calls the witnesses of one slot while batches wait. A witness that hangs gets one call at a time. Once the others
/// suffice, a mark does not wait for it, and a question waits only briefly.
/// </summary>
/// <param name="incarnation">The slot.</param>
/// <param name="servers">Has its witnesses.</param>
/// <param name="timeout">Longest wait for one step.</param>
internal sealed class WitnessCalls(Guid incarnation, SlotServers servers, TimeSpan timeout) : IWitnessCalls
{
    /// <summary>The wait for a slot that is not needed, and has missed the previous question too.</summary>
    private static readonly TimeSpan StragglersMax = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<Guid, SemaphoreSlim> _turns = new();
    private volatile HashSet<Guid> _absent = [];

    public async Task<WitnessAnswers> CallAsync(
        OpeningMark? mark,
        Func<IReadOnlyCollection<Guid>, bool> suffice,
        Action<IReadOnlyList<OpeningMark>> heard,
        CancellationToken deadline)
    {
        using var hurry = RunningTime.Limit(Timeout.InfiniteTimeSpan, deadline);
        var witnesses = servers.FindWitnesses(incarnation);
        var calls = witnesses.Select(one => CallAsync(one.Key, one.Value, mark, heard, hurry.Token)).ToList();
        HashSet<Guid> absent = [.. witnesses.Keys];
        List<Guid> team = [];
        while (calls.Count > 0)
        {
            if (suffice(team))
            {
                hurry.CancelAfter(
                    mark is not null ? TimeSpan.Zero : absent.IsSubsetOf(_absent) ? StragglersMax : timeout / 4);
            }

            var call = await Task.WhenAny(calls);
            calls.Remove(call);
            if (await call is { } witness && absent.Remove(witness)
                && !servers.AreInDifferentTeams(incarnation, witness))
            {
                team.Add(witness);
            }
        }

        if (mark is null)
        {
            _absent = absent;
        }

        return new WitnessAnswers(team, IsComplete: absent.Count == 0);
    }

    private async Task<Guid?> CallAsync(
        Guid other,
        ISlotWitness witness,
        OpeningMark? mark,
        Action<IReadOnlyList<OpeningMark>> heard,
        CancellationToken hurry)
    {
        try
        {
            var turn = _turns.GetOrAdd(other, static _ => new SemaphoreSlim(1));
            await Surroundings.EnterAsync(turn, hurry);
            return await Detached.Start(() => HearAsync(witness, mark, heard, turn)).WaitAsync(hurry) ? other : null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Is not cancelled, so that a slow witness gets the mark too.</summary>
    private async Task<bool> HearAsync(
        ISlotWitness witness, OpeningMark? mark, Action<IReadOnlyList<OpeningMark>> heard, SemaphoreSlim turn)
    {
        try
        {
            heard(await witness.HearAsync(incarnation, mark, CancellationToken.None));
            return true;
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or ObjectDisposedException)
        {
            heard((failure.InnerException as UnfitWitnessException)?.Known ?? []);
            return false;
        }
        finally
        {
            turn.Release();
        }
    }
}
