using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests;

public interface ITillGrain : IGrainWithStringKey
{
    Task<decimal> GetSumAsync();
}

/// <summary>A binary journal's price reads as it was written, after its double has become a decimal.</summary>
public sealed class ChangedNumberTests
{
    [Fact]
    public async Task Events_origins_and_lasting_snapshots_keep_their_prices()
    {
        var registers = new RegisterClient(
            Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]), [new MemoryAcceptor()]);
        using var silo = JournalSilos.BuildSilo(silo => silo
            .AddCasPaxosLogConsistencyProviderAsDefault(options => options.Configure<Serializer>(
                (journal, binary) => journal.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary)))
            .Services.AddSingleton<IRegisterClient>(registers));
        await silo.StartAsync();
        var serializer = new OrleansGrainStorageSerializer(silo.Services.GetRequiredService<Serializer>());
        var former = new EventRecords(serializer);
        var (price, sum) = (former.OfEvent(new FormerTill { Sum = 19.99 }), new FormerTill { Sum = 0.1 + 0.2 });

        var (withEvents, _) = await StoreAsync(price, price);
        var (withOrigin, _) = await StoreAsync(former.OfOrigin(version: 1, sum), price);
        var (withSnapshot, log) = await StoreAsync(price);
        var snapshot = new LastingCodec<FormerTill>(serializer, [], version: 0).Encode(new(1, 0, 0), sum);
        await log.SaveSnapshotAsync((await log.GetStateAsync())!, index: 1, snapshot, trim: true);

        Assert.Equal(39.98m, await withEvents.GetSumAsync());
        Assert.Equal(20.29m, await withOrigin.GetSumAsync());
        Assert.Equal(0.3m, await withSnapshot.GetSumAsync());

        // Views read their events with this.
        var provider = (EventProvider)silo.Services.GetRequiredService<ILogViewAdaptorFactory>();
        Assert.Equal(19.99m, provider.Records.ReadEvent<Till>(price).Sum);
        await silo.StopAsync();

        async Task<(ITillGrain, Log)> StoreAsync(params ReadOnlyMemory<byte>[] records)
        {
            var grain = silo.Grains().GetGrain<ITillGrain>(JournalSilos.NewKey());
            var log = new LogClient(registers).GetLog(GrainLogNames.EventsOf("s", grain.GetGrainId()));
            await log.AppendAsync(new LogBatch(records));
            return (grain, log);
        }
    }
}

[GenerateSerializer]
public sealed class FormerTill
{
    [Id(0)]
    public double Sum { get; set; }
}

/// <summary>Both the state and its event.</summary>
[GenerateSerializer]
public sealed class Till
{
    [Id(0)]
    public decimal Sum { get; set; }

    public void Apply(Till paid) => Sum += paid.Sum;
}

public sealed class TillGrain : JournaledGrain<Till, Till>, ITillGrain
{
    public Task<decimal> GetSumAsync() => Task.FromResult(State.Sum);
}
