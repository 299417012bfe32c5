using Orleans.Streams;
using Orleans.Streams.Core;

namespace Bank;

/// <summary>What the stream of an account has reported. It follows the account a little later.</summary>
public interface IStatementGrain : IGrainWithStringKey
{
    /// <summary>Returns the sum of the bookings that have arrived.</summary>
    Task<long> SumAsync();
}

/// <summary>An ordinary consumer of a stream, with an ordinary persistent state.</summary>
[ImplicitStreamSubscription(Bookings)]
public sealed class StatementGrain([PersistentState("statement")] IPersistentState<AccountState> statement)
    : Grain, IStatementGrain, IStreamSubscriptionObserver
{
    /// <summary>The name of the stream provider, and the namespace of its streams.</summary>
    public const string Bookings = "bookings";

    /// <inheritdoc/>
    public async Task<long> SumAsync()
    {
        await statement.ReadStateAsync();
        return statement.State.Balance;
    }

    /// <inheritdoc/>
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<Booking>().ResumeAsync((booking, _) => AddAsync(booking));

    private async Task AddAsync(Booking booking)
    {
        // A stream delivers at least once.
        if (statement.State.Booked.Contains(booking.Id))
        {
            return;
        }

        statement.State.Apply(booking);
        try
        {
            await statement.WriteStateAsync();
        }
        catch
        {
            // The state in memory may differ from the stored state. The next activation reads the stored state.
            DeactivateOnIdle();
            throw;
        }
    }
}
