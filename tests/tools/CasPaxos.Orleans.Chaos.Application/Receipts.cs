using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>"add ANY NUMBER" writes to a journal and to a stream. "journal" and "archive" list them.</summary>
internal sealed class Receipts : IFeature
{
    public void Configure(ISiloBuilder silo) =>
        silo.AddCasPaxosLogConsistencyProviderAsDefault().AddCasPaxosStreams(Features.Receipts);

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        var client = services.GetRequiredService<IClusterClient>();
        var journal = client.GetGrain<IJournaledNumbersGrain>(0);
        if (words is not [_, _, var number])
        {
            var archive = client.GetGrain<IArchiveGrain>(0);
            return string.Join(' ', await (words is ["journal"] ? journal.ReadAndLeaveAsync() : archive.ListAsync()));
        }

        await journal.AddAsync(Features.Parse(number));
        await client.GetStreamProvider(Features.Receipts).GetStream<long>(StreamId.Create(Features.Receipts, 0L))
            .OnNextAsync(Features.Parse(number));
        return "";
    }
}

public interface IArchiveGrain : IGrainWithIntegerKey
{
    Task<long[]> ListAsync();
}

[ImplicitStreamSubscription(Features.Receipts)]
public sealed class ArchiveGrain([PersistentState("archive")] IPersistentState<AddedNumbers> archive)
    : Grain, IArchiveGrain, IStreamSubscriptionObserver
{
    public Task<long[]> ListAsync() => Task.FromResult(archive.State.All.ToArray());

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<long>().ResumeAsync((number, _) =>
        {
            archive.State.All.Add(number);
            return archive.WriteStateAsync();
        });
}
