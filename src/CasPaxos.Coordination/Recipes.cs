using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Changes;
using CasPaxos.Locks;

namespace CasPaxos.Coordination;

/// <summary>Elections, barriers and countdowns. Elections and barriers are locks, and share their names.</summary>
public static class Recipes
{
    /// <summary>Waits until the caller is the leader. Dispose the handle to resign.</summary>
    /// <param name="locks">The coordinator.</param>
    /// <param name="name">The election.</param>
    /// <param name="value">What observers learn, such as an address; at most 512 characters.</param>
    /// <param name="cancellationToken">Ends the campaign.</param>
    public static Task<LockHandle> CampaignAsync(
        this IRegisterLock locks, string name, string value, CancellationToken cancellationToken = default) =>
        locks.AcquireAsync(name, new LockOptions { Value = value }, cancellationToken);

    /// <summary>
    /// Delivers the current leader, and then later ones; null while there is none. A leader that has died stays until a
    /// candidate or a silo has noticed it.
    /// </summary>
    public static async IAsyncEnumerable<Leader?> ObserveLeaderAsync(
        this Coordinator coordinator,
        string name,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var (isFirst, last) = (true, default(Leader));
        await foreach (var next in coordinator.WatchAsync(CoordinationKeys.OfLock(name), null, cancellationToken))
        {
            var leader = LockQueue.Read(next.State) is [{ HoldersMax: 1, GrantedAt: { } term } first, ..]
                ? new Leader(first.Value, first.Owner, term)
                : null;
            if (isFirst || leader != last)
            {
                yield return leader;
            }

            (isFirst, last) = (false, leader);
        }
    }

    /// <summary>
    /// Waits at a barrier. It is closed while somebody holds the lock of this name exclusively, and opens when that
    /// holder releases it or dies.
    /// </summary>
    public static async Task PassBarrierAsync(
        this IRegisterLock locks, string name, CancellationToken cancellationToken = default) =>
        await (await locks.AcquireAsync(name, LockOptions.Shared, cancellationToken)).DisposeAsync();

    /// <summary>
    /// Reports that a participant has finished. Each one counts once, so a failed call can be repeated.
    /// </summary>
    /// <param name="coordinator">The coordinator.</param>
    /// <param name="name">The countdown. It stays until <see cref="DeleteCountdownAsync"/> is called.</param>
    /// <param name="participant">Any name; not empty.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="InvalidOperationException">The names of the participants do not fit into one value.</exception>
    public static async Task CountDownAsync(
        this Coordinator coordinator, string name, string participant, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(participant);
        var line = new Change.Append(Encoding.ASCII.GetBytes($"{Uri.EscapeDataString(participant)}\n"));
        if (await coordinator.Hub.Process.ExecuteOrThrowAsync(KeyOf(name), line, cancellationToken) is (_, not null))
        {
            throw new InvalidOperationException($"Countdown '{name}' has reached the size limit of a value.");
        }
    }

    /// <summary>Waits until so many different participants have called <see cref="CountDownAsync"/>.</summary>
    public static async Task WaitForCountdownAsync(
        this Coordinator coordinator, string name, int participants, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(participants, 1);
        await foreach (var next in coordinator.WatchAsync(KeyOf(name), after: null, cancellationToken))
        {
            if (Encoding.ASCII.GetString(next.State.Payload.Span).Split('\n')[..^1].Distinct().Count() >= participants)
            {
                return;
            }
        }
    }

    /// <summary>Deletes a countdown. Callers that still wait for it may miss that it was complete.</summary>
    public static Task DeleteCountdownAsync(
        this Coordinator coordinator, string name, CancellationToken cancellationToken = default) =>
        coordinator.Hub.Process.ExecuteOrThrowAsync(KeyOf(name), new Change.Delete(null), cancellationToken);

    /// <summary>
    /// A double barrier. Waits until all participants have arrived, runs the work, and waits until all have finished or
    /// died. A participant that dies after its arrival still counts as arrived.
    /// </summary>
    /// <param name="coordinator">The coordinator.</param>
    /// <param name="name">Names a lock and a countdown. Each run needs a new name.</param>
    /// <param name="participants">The exact number of callers; 1 to 1,024.</param>
    /// <param name="work">Its token is also cancelled if the others may have taken this participant for dead.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task RunTogetherAsync(
        this Coordinator coordinator,
        string name,
        int participants,
        Func<CancellationToken, Task> work,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        ArgumentOutOfRangeException.ThrowIfLessThan(participants, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(participants, LockQueue.EntriesMax);
        await using (var inside = await coordinator.AcquireAsync(name, LockOptions.Shared, cancellationToken))
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, inside.Lost);
            await coordinator.CountDownAsync(name, $"{coordinator.Hub.Process.NewId():N}", stop.Token);
            await coordinator.WaitForCountdownAsync(name, participants, stop.Token);
            await work(stop.Token);
        }

        await using var alone = await coordinator.AcquireAsync(name, options: null, cancellationToken);
        await coordinator.DeleteCountdownAsync(name, cancellationToken);
    }

    private static RegisterKey KeyOf(string countdown) => CoordinationKeys.Of(CoordinationKeys.Countdowns, countdown);
}
