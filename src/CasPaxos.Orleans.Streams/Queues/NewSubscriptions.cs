using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Marks the subscriptions that are still to get the retained events, each with an empty log. A consumer without a
/// token looks the same whether it is new or has only been activated again.
/// </summary>
internal sealed class NewSubscriptions(LogClient logs, ProviderName provider)
{
    public Task AddAsync(Guid subscription) => LogOf(subscription).CreateAsync();

    public async Task<bool> ContainsAsync(Guid subscription) => await LogOf(subscription).GetStateAsync() is not null;

    public Task RemoveAsync(Guid subscription) => LogOf(subscription).DeleteAsync();

    private Log LogOf(Guid subscription) => logs.GetLog($"{provider.NewSubscriptionPrefix}{subscription:N}");
}
