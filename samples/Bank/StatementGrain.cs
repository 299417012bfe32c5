using Bank.Messaging;
using CasPaxos.Orleans.Storage;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Bank;

/// <summary>What the stream of an account has reported. It follows the account a little later.</summary>
public interface IStatementGrain : IGrainWithStringKey
{
    /// <summary>Returns the sum of the bookings that have arrived.</summary>
    Task<long> SumAsync();
}

/// <summary>The stored state of a statement.</summary>
[GenerateSerializer, StateVersion(2)]
public sealed class Statement
{
    /// <summary>The sum of the bookings.</summary>
    [Id(0)]
    public long Sum { get; set; }

    /// <summary>The latest bookings.</summary>
    [Id(1)]
    public SeenLetters Inbox { get; set; } = new();
}

/// <summary>A consumer of a stream. The stream delivers at least once, and the inbox adds each booking once.</summary>
[ImplicitStreamSubscription(Bookings)]
public sealed class StatementGrain : Grain, IStatementGrain, IStreamSubscriptionObserver
{
    /// <summary>The name of the stream provider, and the namespace of its streams.</summary>
    public const string Bookings = "bookings";

    private readonly IPersistentState<Statement> _statement;
    private readonly Inbox _inbox;

    /// <summary>Orleans calls this.</summary>
    public StatementGrain([PersistentState("statement")] IPersistentState<Statement> statement) =>
        (_statement, _inbox) = (statement, new(new StateGuard(this, statement), () => statement.State.Inbox));

    /// <inheritdoc/>
    public async Task<long> SumAsync()
    {
        await _statement.ReadStateAsync();
        return _statement.State.Sum;
    }

    /// <inheritdoc/>
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<Booking>().ResumeAsync((booking, _) => AddAsync(booking));

    private async Task AddAsync(Booking booking)
    {
        var letter = new Letter<long>(booking.Id, booking.Time, booking.Amount);
        if (await _inbox.OnceAsync(letter, () => _statement.State.Sum += letter.Body) != Receipt.Applied)
        {
            // The event becomes a dead letter of the stream.
            throw new InvalidOperationException($"Booking {booking.Id} is too old to tell whether it was added.");
        }
    }
}
