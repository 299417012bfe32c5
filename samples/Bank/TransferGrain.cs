using Bank.Messaging;
using CasPaxos.Orleans.Storage;
using Orleans.Streams;

namespace Bank;

/// <summary>A transfer from one account to another. The key of the grain is the id of the transfer.</summary>
public interface ITransferGrain : IGrainWithGuidKey
{
    /// <summary>Begins the transfer, unless it has begun. From then on, it finishes without its caller.</summary>
    Task<TransferStage> BeginAsync(Payment payment);

    /// <summary>Returns how far the transfer has come.</summary>
    Task<TransferStage> StageAsync();
}

/// <summary>What a transfer does. A deposit comes from no account.</summary>
[GenerateSerializer]
public sealed record Payment(
    [property: Id(0)] string? From, [property: Id(1)] string To, [property: Id(2)] long Amount);

/// <summary>The progress of a transfer.</summary>
public enum TransferStage
{
    /// <summary>It has not begun.</summary>
    New,

    /// <summary>Any of its steps may have been taken.</summary>
    Running,

    /// <summary>The money was deposited.</summary>
    Done,

    /// <summary>The balance was too low. No balance has changed.</summary>
    Refused,

    /// <summary>It was delayed for so long that an account cannot tell whether it has booked it.</summary>
    Unclear,
}

/// <summary>The stored state of a transfer.</summary>
[GenerateSerializer, StateVersion(2)]
public sealed class Transfer
{
    /// <summary>The last stage that the transfer has certainly reached.</summary>
    [Id(0)]
    public TransferStage Stage { get; set; }

    /// <summary>The payment, until it is done.</summary>
    [Id(1)]
    public SentLetters<Payment> Outbox { get; set; } = new();
}

/// <summary>Stores a payment in its outbox, which repeats the steps of the payment until all have succeeded.</summary>
public sealed class TransferGrain : Grain, ITransferGrain, IRemindable
{
    private readonly IPersistentState<Transfer> _transfer;
    private readonly StateGuard _guard;
    private readonly Outbox<Payment> _outbox;

    /// <summary>Orleans calls this.</summary>
    public TransferGrain([PersistentState("transfer")] IPersistentState<Transfer> transfer)
    {
        (_transfer, _guard) = (transfer, new(this, transfer));
        _outbox = new(_guard, () => transfer.State.Outbox, DeliverAsync)
        {
            OnAnswer = (_, receipt) => transfer.State.Stage = receipt switch
            {
                Receipt.Applied => TransferStage.Done,
                Receipt.Refused => TransferStage.Refused,
                _ => TransferStage.Unclear,
            },
        };
    }

    /// <inheritdoc/>
    public override Task OnActivateAsync(CancellationToken cancellationToken) => _outbox.ActivateAsync();

    /// <inheritdoc/>
    public Task ReceiveReminder(string reminderName, TickStatus status) => _outbox.TickAsync();

    /// <inheritdoc/>
    public async Task<TransferStage> BeginAsync(Payment payment)
    {
        if (_transfer.State.Stage == TransferStage.New)
        {
            await _outbox.CommitAsync(() => _transfer.State.Stage = TransferStage.Running, payment);
        }
        else
        {
            _outbox.Deliver(); // A customer who waits need not wait for the reminder.
        }

        return _transfer.State.Stage;
    }

    /// <inheritdoc/>
    public Task<TransferStage> StageAsync()
    {
        _guard.ThrowIfFailed();
        return Task.FromResult(_transfer.State.Stage);
    }

    private async Task<Receipt> DeliverAsync(Letter<Payment> letter)
    {
        var (from, to, amount) = letter.Body;
        var withdrawal = from is null ? Receipt.Applied : await BookAsync(from, -amount, letter.Time);
        return withdrawal == Receipt.Applied ? await BookAsync(to, amount, letter.Time) : withdrawal;
    }

    private async Task<Receipt> BookAsync(string owner, long amount, DateTimeOffset time)
    {
        // With the customer's id, an account also recognises a request that is repeated after an undo of this grain.
        var booking = new Booking(this.GetPrimaryKey(), amount, time);
        var receipt = await GrainFactory.GetGrain<IAccountGrain>(owner).BookAsync(booking);
        if (receipt == Receipt.Applied)
        {
            await this.GetStreamProvider(StatementGrain.Bookings).GetStream<Booking>(StatementGrain.Bookings, owner)
                .OnNextAsync(booking);
        }

        return receipt;
    }
}
