using Bank.Messaging;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests.Outboxes;

public interface IWalletGrain : IGrainWithStringKey
{
    Task PayAsync(string to, long amount);

    Task<Receipt> CreditAsync(Letter<Credit> letter);
}

[GenerateSerializer]
public sealed class WalletV1
{
    [Id(0)]
    public long Balance { get; set; }
}

// The rest of this file is the example of docs/outbox.md.
[GenerateSerializer]
public sealed record Credit(string To, long Amount);

[GenerateSerializer, StateVersion(2)]
public sealed class Wallet
{
    [Id(0)]
    public long Balance { get; set; }

    [Id(1)]
    public SentLetters<Credit> Outbox { get; set; } = new();

    [Id(2)]
    public SeenLetters Inbox { get; set; } = new();
}

public sealed class WalletGrain : Grain, IWalletGrain, IRemindable
{
    private readonly IPersistentState<Wallet> _wallet;
    private readonly Outbox<Credit> _outbox;
    private readonly Inbox _inbox;

    public WalletGrain([PersistentState("wallet")] IPersistentState<Wallet> wallet)
    {
        var guard = new StateGuard(this, wallet);
        _wallet = wallet;
        _outbox = new(guard, () => wallet.State.Outbox, DeliverAsync);
        _inbox = new(guard, () => wallet.State.Inbox);
    }

    // One write stores the new balance and the letter.
    public Task PayAsync(string to, long amount) =>
        _outbox.CommitAsync(() => _wallet.State.Balance -= amount, new Credit(to, amount));

    // One write stores the new balance and the letter's id.
    public Task<Receipt> CreditAsync(Letter<Credit> letter) =>
        _inbox.OnceAsync(letter, () => _wallet.State.Balance += letter.Body.Amount);

    public override Task OnActivateAsync(CancellationToken cancellationToken) => _outbox.ActivateAsync();

    public Task ReceiveReminder(string reminderName, TickStatus status) => _outbox.TickAsync();

    // The outbox repeats this call until it gets an answer.
    private Task<Receipt> DeliverAsync(Letter<Credit> letter) =>
        GrainFactory.GetGrain<IWalletGrain>(letter.Body.To).CreditAsync(letter);
}
