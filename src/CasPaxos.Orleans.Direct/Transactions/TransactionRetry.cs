using Orleans.Transactions;

namespace CasPaxos.Orleans.Direct.Transactions;

/// <summary>Repeats one of Orleans' transactions if a passing cause has aborted it.</summary>
/// <remarks>
/// Only an <c>OrleansTransactionTransientFailureException</c> is repeated, such as a lock that a deactivation has
/// dropped. An outcome in doubt never is. All of the delegate runs again, so it must run one transaction, and have no
/// other effect that must happen only once. Inside another transaction, it runs once.
/// </remarks>
public static class TransactionRetry
{
    private const int AttemptsLimit = 100;

    /// <summary>Runs a transaction, with a random pause of up to a second between the attempts.</summary>
    /// <param name="transaction">Calls a method that creates a transaction, or <c>RunTransaction</c>.</param>
    /// <param name="attemptsMax">1 to 100. The exception of the last attempt is thrown.</param>
    /// <param name="cancellationToken">Prevents further attempts. It does not end a running one.</param>
    /// <exception cref="ArgumentOutOfRangeException">The number of attempts is outside its range.</exception>
    public static Task RunAsync(
        Func<Task> transaction, int attemptsMax = 3, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return RunAsync(
            async () =>
            {
                await transaction();
                return true;
            },
            attemptsMax,
            cancellationToken);
    }

    /// <inheritdoc cref="RunAsync(Func{Task}, int, CancellationToken)"/>
    /// <returns>The result of the attempt that has committed.</returns>
    public static async Task<T> RunAsync<T>(
        Func<Task<T>> transaction, int attemptsMax = 3, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ArgumentOutOfRangeException.ThrowIfLessThan(attemptsMax, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(attemptsMax, AttemptsLimit);

        // The transaction around this call is aborted too, and only its own caller can repeat it.
        var isInner = TransactionContext.GetTransactionInfo() is not null;
        for (var attempt = 1; ; attempt++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                return await transaction();
            }
            catch (OrleansTransactionTransientFailureException) when (attempt < attemptsMax && !isInner)
            {
                var longest = Math.Min(50 * attempt * attempt, 1000);
                await Task.Delay(Random.Shared.Next(longest / 2, longest), cancellationToken);
            }
        }
    }
}
