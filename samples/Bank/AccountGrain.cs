using Bank.Messaging;
using Orleans.EventSourcing;

namespace Bank;

/// <summary>An account of the bank.</summary>
public interface IAccountGrain : IGrainWithStringKey
{
    /// <summary>Reads the current balance.</summary>
    Task<long> BalanceAsync();

    /// <summary>Returns all bookings, oldest first.</summary>
    Task<Booking[]> HistoryAsync();

    /// <summary>Adds a booking, unless the balance is too low. A repeated call has no effect.</summary>
    Task<Receipt> BookAsync(Booking booking);
}

/// <summary>The event of an account: money has come in, or with a negative amount, has gone out.</summary>
/// <param name="Id">The id of the transfer.</param>
/// <param name="Amount">The change of the balance.</param>
/// <param name="Time">When the transfer began.</param>
/// <param name="IsRefused">True if the balance was too low, and has not changed.</param>
[GenerateSerializer]
public sealed record Booking(
    [property: Id(0)] Guid Id,
    [property: Id(1)] long Amount,
    [property: Id(2)] DateTimeOffset Time,
    [property: Id(3)] bool IsRefused = false);

/// <summary>The result of bookings.</summary>
[GenerateSerializer]
public sealed class AccountState
{
    /// <summary>The money in the account.</summary>
    [Id(0)]
    public long Balance { get; set; }

    /// <summary>The latest bookings. They show whether a call is a repetition.</summary>
    [Id(2)]
    public SeenLetters Inbox { get; set; } = new();

    /// <summary>Adds a booking.</summary>
    public void Apply(Booking booking)
    {
        Balance += booking.IsRefused ? 0 : booking.Amount;
        Inbox.Add(new(booking.Id, booking.Time, booking.IsRefused ? Receipt.Refused : Receipt.Applied));
    }
}

/// <summary>An ordinary journaled grain. One event stores both the effect of a call and its id.</summary>
public sealed class AccountGrain : JournaledGrain<AccountState, Booking>, IAccountGrain
{
    /// <inheritdoc/>
    public async Task<long> BalanceAsync()
    {
        // Orleans may briefly have two activations of a grain. The state in memory can then be outdated.
        await RefreshNow();
        return State.Balance;
    }

    /// <inheritdoc/>
    public async Task<Booking[]> HistoryAsync()
    {
        await RefreshNow();
        return [.. (await RetrieveConfirmedEvents(0, Version)).Where(booking => !booking.IsRefused)];
    }

    /// <inheritdoc/>
    public async Task<Receipt> BookAsync(Booking booking)
    {
        // A conditional event fails if the state was outdated. The state is then up to date, and decides again.
        while (true)
        {
            if (State.Inbox.Find(booking.Id, booking.Time) is { } known)
            {
                return known;
            }

            // A refusal is an event too. Otherwise a late copy of the call could take the money after all.
            var isRefused = checked(State.Balance + booking.Amount) < 0;
            if (await RaiseConditionalEvent(booking with { IsRefused = isRefused }))
            {
                return isRefused ? Receipt.Refused : Receipt.Applied;
            }
        }
    }
}
