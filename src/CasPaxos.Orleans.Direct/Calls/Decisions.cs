using CasPaxos.Changes;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Direct;

/// <summary>Operations for callers that cannot handle an unknown outcome. They are retried until it is known.</summary>
internal static class Decisions
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// Applies a change. If the outcome is unknown, retries the operation with the same id, so that the change is never
    /// applied twice (rule 12).
    /// </summary>
    /// <param name="client">The client that sends the operation.</param>
    /// <param name="key">The register.</param>
    /// <param name="change">The change.</param>
    /// <param name="timeout">The longest time, including all retries.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still be applied, now or later.</param>
    /// <returns>Applied or refused.</returns>
    /// <exception cref="InvalidDataException">
    /// The record of the register is damaged, or has a newer format. Nothing was changed, and a retry would fail too.
    /// </exception>
    /// <exception cref="RegisterGrainUnavailableException">The change was not applied, and never will be.</exception>
    /// <exception cref="RegisterGrainOutcomeUnknownException">
    /// The change may be applied, now or later, or never.
    /// </exception>
    public static Task<Outcome> DecideAsync(
        this IRegisterClient client,
        RegisterKey key,
        Change change,
        TimeLimit timeout,
        CancellationToken cancellationToken) =>
        client.DecideOperationAsync(key, RegisterClient.NewOperation(change), timeout, cancellationToken);

    /// <summary>Does the same for a step that begins an activation, which an overloaded silo may refuse.</summary>
    public static Task<Outcome> DecideForActivationAsync(
        this IRegisterClient client,
        RegisterKey key,
        Change change,
        TimeLimit timeout,
        CancellationToken cancellationToken) => client.DecideOperationAsync(
            key, RegisterClient.NewOperation(change) with { IsActivation = true }, timeout, cancellationToken);

    private static async Task<Outcome> DecideOperationAsync(
        this IRegisterClient client,
        RegisterKey key,
        Operation operation,
        TimeLimit timeout,
        CancellationToken cancellationToken)
    {
        var time = RunningTime.Of(client.Time);
        var began = time.GetTimestamp();
        for (var pause = FirstPause; ; pause *= 2)
        {
            // Use half of the remaining time. If the outcome is unknown, a retry needs time to find it out.
            var left = timeout.Blind - time.GetElapsedTime(began);
            var outcome = await client.ExecuteAsync(
                key,
                operation,
                timeout.IsPatientWith(client) ? timeout.TimeoutFor(client) : left / 2,
                cancellationToken);
            left = timeout.Blind - time.GetElapsedTime(began);
            switch (outcome)
            {
                case Outcome.Applied or Outcome.Refused:
                    return outcome;
                case Outcome.Unknown unknown when left > 2 * pause:
                    operation = operation.Retry(unknown.RetryPosition);
                    break;
                case Outcome.Unavailable { Unreadable: true } unreadable:
                    throw new InvalidDataException($"Register '{key}' cannot be read: {unreadable.Reason}");
                case Outcome.Unavailable when left > 2 * pause:
                    break;
                default:
                    throw client.ToException(key, outcome);
            }

            await Task.Delay(pause, client.Time, cancellationToken);
        }
    }

    /// <summary>Reads a register from a quorum.</summary>
    /// <exception cref="RegisterGrainUnavailableException">No quorum answered in time.</exception>
    public static async Task<Snapshot> ReadAsync(
        this IRegisterClient client, RegisterKey key, TimeLimit timeout, CancellationToken cancellationToken) =>
        await client.DecideAsync(key, new Change.Read(), timeout, cancellationToken) is Outcome.Applied read
            ? read.Current
            : throw new System.Diagnostics.UnreachableException("A read was refused.");

    /// <summary>
    /// Returns the state of a register that this process has seen last, which may be stale. Reads the register only if
    /// this process has not seen it. A conditional change that is based on the result fails if the state is stale.
    /// </summary>
    public static async Task<Snapshot> ReadSeenAsync(
        this IRegisterClient client, RegisterKey key, TimeLimit timeout, CancellationToken cancellationToken) =>
        await client.ReadPossiblyStaleAsync(key, cancellationToken) is Outcome.Applied { Current: var last }
            ? last
            : await client.ReadAsync(key, timeout, cancellationToken);

    /// <summary>Deletes a register if it exists.</summary>
    public static Task<Outcome> RemoveAsync(
        this IRegisterClient client, RegisterKey key, TimeLimit timeout, CancellationToken cancellationToken) =>
        client.DecideAsync(
            key,
            new Change.Delete(Expected: null),
            timeout,
            cancellationToken);
}
