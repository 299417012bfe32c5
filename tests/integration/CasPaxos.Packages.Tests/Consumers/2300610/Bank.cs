using Orleans.Concurrency;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Shop;

public interface IPurse : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<decimal> AddAsync(decimal amount);
}

public interface IVault : IGrainWithGuidKey
{
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<int> AddAsync(int amount);
}

/// <summary>Its transactional state has a version, and is JSON.</summary>
[Reentrant]
public sealed class Purse([TransactionalState("cash")] ITransactionalState<PriceV2> cash) : Grain, IPurse
{
    public Task<decimal> AddAsync(decimal amount) => cash.PerformUpdate(state => state.Amount += amount);
}

/// <summary>Only silos can read its transactional state, so commands must ask them.</summary>
[Reentrant]
public sealed class Vault([TransactionalState("gold", "vault")] ITransactionalState<Balance> gold) : Grain, IVault
{
    public Task<int> AddAsync(int amount) => gold.PerformUpdate(state => state.Sum += amount);
}

public sealed class VaultSerializer(Serializer binary) : IGrainStorageSerializer
{
    /// <summary>While it is set, a read cancels it and fails. The command that has asked leaves its question.</summary>
    public CancellationTokenSource? Outage { get; set; }

    public BinaryData Serialize<T>(T? input) => new(Enumerable.Reverse(binary.SerializeToArray(input)).ToArray());

    public T? Deserialize<T>(BinaryData input)
    {
        if (Outage is { } outage)
        {
            outage.Cancel();
            throw new IOException("The key service is down.");
        }

        return binary.Deserialize<T>(Enumerable.Reverse(input.ToArray()).ToArray());
    }
}
