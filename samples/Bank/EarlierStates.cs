using Bank.Messaging;
using CasPaxos.Orleans.Storage;

namespace Bank;

/// <summary>Version 1 of <see cref="Transfer"/>, which has no outbox.</summary>
[GenerateSerializer, StateVersion(1, StoredName = "Bank.TransferState")]
public sealed class TransferV1
{
    /// <summary>The last stage that the transfer has certainly reached.</summary>
    [Id(0)]
    public TransferStage Stage { get; set; }

    /// <summary>It has no payment to continue, so an unfinished one waits for its customer's next request.</summary>
    public Transfer Upgrade() => new() { Stage = Stage == TransferStage.Running ? TransferStage.New : Stage };
}

/// <summary>Version 1 of <see cref="Statement"/>, which has ids without times.</summary>
[GenerateSerializer, StateVersion(1, StoredName = "Bank.AccountState")]
public sealed class StatementV1
{
    /// <summary>The sum of the bookings.</summary>
    [Id(0)]
    public long Balance { get; set; }

    /// <summary>The ids of the latest bookings.</summary>
    [Id(1)]
    public List<Guid> Booked { get; set; } = [];

    /// <summary>Its bookings count as older than all others.</summary>
    public Statement Upgrade() => new()
    {
        Sum = Balance,
        Inbox = new() { Seen = Booked.ConvertAll(id => new SeenLetter(id, default, Receipt.Applied)) },
    };
}
