using Orleans.EventSourcing;
using Orleans.Streams;

namespace Bank;

/// <summary>An account of the bank.</summary>
public interface IAccountGrain : IGrainWithStringKey
{
    /// <summary>Reads the current balance.</summary>
    Task<long> BalanceAsync();

    /// <summary>Returns all bookings, oldest first.</summary>
    Task<Booking[]> HistoryAsync();

    /// <summary>Adds money to the account. A repeated call with the same id has no effect.</summary>
    Task DepositAsync(Guid id, long amount);

    /// <summary>Takes money from the account. A repeated call with the same id has no effect.</summary>
    /// <returns>False if the balance is too low.</returns>
    Task<bool> TryWithdrawAsync(Guid id, long amount);
}

/// <summary>The event of an account: money has come in, or with a negative amount, has gone out.</summary>
[GenerateSerializer]
public sealed record Booking([property: Id(0)] Guid Id, [property: Id(1)] long Amount);

/// <summary>The result of bookings.</summary>
[GenerateSerializer]
public sealed class AccountState
{
    private const int BookedMax = 1000;

    /// <summary>The money in the account.</summary>
    [Id(0)]
    public long Balance { get; set; }

    /// <summary>The ids of the latest bookings. They show whether a request is a repetition.</summary>
    [Id(1)]
    public List<Guid> Booked { get; set; } = [];

    /// <summary>Adds a booking.</summary>
    public void Apply(Booking booking)
    {
        Balance += booking.Amount;
        Booked.Add(booking.Id);
        if (Booked.Count > BookedMax)
        {
            Booked.RemoveAt(0);
        }
    }
}

/// <summary>An ordinary journaled grain. It also publishes each booking to a stream.</summary>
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
        return [.. await RetrieveConfirmedEvents(0, Version)];
    }

    /// <inheritdoc/>
    public Task DepositAsync(Guid id, long amount) => TryBookAsync(new Booking(id, Checked(amount)));

    /// <inheritdoc/>
    public Task<bool> TryWithdrawAsync(Guid id, long amount) => TryBookAsync(new Booking(id, -Checked(amount)));

    private static long Checked(long amount)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(amount);
        return amount;
    }

    private bool CanBook(Booking booking) => State.Booked.Contains(booking.Id) || State.Balance + booking.Amount >= 0;

    private async Task<bool> TryBookAsync(Booking booking)
    {
        // A conditional event fails if the state was outdated. The state is then up to date, and decides again.
        do
        {
            // A refusal writes nothing, so nothing would show that the state is outdated.
            await (CanBook(booking) ? Task.CompletedTask : RefreshNow());
            if (!CanBook(booking))
            {
                return false;
            }
        }
        while (!State.Booked.Contains(booking.Id) && !await RaiseConditionalEvent(booking));

        // A repeated request publishes again, because its first attempt may have ended before this line.
        await this.GetStreamProvider(StatementGrain.Bookings)
            .GetStream<Booking>(StatementGrain.Bookings, this.GetPrimaryKeyString()).OnNextAsync(booking);
        return true;
    }
}
