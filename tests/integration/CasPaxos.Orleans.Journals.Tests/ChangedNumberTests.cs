using System.Buffers;
using System.Reflection;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.WireProtocol;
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
        await using var silo = await JournalSilos.StartSiloAsync(registers, silo => silo
            .AddCasPaxosLogConsistencyProviderAsDefault(options => options.Configure<Serializer>(
                (journal, binary) => journal.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary))));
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

        async Task<(ITillGrain, Log)> StoreAsync(params ReadOnlyMemory<byte>[] records)
        {
            var grain = silo.Client.GetGrain<ITillGrain>(JournalSilos.NewKey());
            var log = new LogClient(registers).GetLog(GrainLogNames.EventsOf("s", grain.GetGrainId()));
            await log.AppendAsync(new LogBatch(records));
            return (grain, log);
        }
    }

    [Fact]
    public void A_decimal_with_a_codec_of_the_application_is_read_as_it_is()
    {
        var binary = NewSerializer(static services =>
            services.Configure<TypeManifestOptions>(static types => types.FieldCodecs.Add(typeof(CurrencyCodec))));
        var records = new EventRecords(new OrleansGrainStorageSerializer(binary), new(binary));

        var record = records.OfEvent(new List<object> { 19.99m });

        Assert.IsType<CurrencyCodec>(binary.SessionPool.CodecProvider.GetCodec<decimal>());
        Assert.Equal([19.99m], records.ReadEvent<List<object>>(record));
    }

    [Fact]
    public void An_event_whose_members_cannot_be_loaded_is_left_to_Orleans()
    {
        var binary = NewSerializer();
        var payload = binary.SerializeToArray(new Till { Sum = 1 });

        Assert.Equal(payload, new BinaryInspector(binary).RoundDecimals(new Unloadable(), payload).ToArray());
    }

    [Fact]
    public void A_read_runs_no_finalizer_of_an_event_that_was_never_constructed()
    {
        var binary = NewSerializer();
        var records = new EventRecords(new OrleansGrainStorageSerializer(binary), new(binary));

        records.ReadEvent<Finalized>(records.OfEvent(new Finalized()));
        GC.Collect();
        GC.WaitForPendingFinalizers();

        Assert.Equal(0, Finalized.Unconstructed);
    }

    private static Serializer NewSerializer(Action<IServiceCollection>? configure = null)
    {
        var services = new ServiceCollection().AddSerializer();
        configure?.Invoke(services);
        return services.BuildServiceProvider().GetRequiredService<Serializer>();
    }

    private sealed class CurrencyCodec : IFieldCodec<decimal>
    {
        public void WriteField<TBuffer>(
            ref Writer<TBuffer> writer, uint fieldIdDelta, Type? expectedType, decimal value)
            where TBuffer : IBufferWriter<byte>
        {
            ReferenceCodec.MarkValueField(writer.Session);
            writer.WriteFieldHeader(fieldIdDelta, expectedType, typeof(decimal), WireType.Fixed64);
            writer.WriteInt64(decimal.ToOACurrency(value));
        }

        public decimal ReadValue<TInput>(ref Reader<TInput> reader, Field field)
        {
            ReferenceCodec.MarkValueField(reader.Session);
            return decimal.FromOACurrency(reader.ReadInt64());
        }
    }

    private sealed class Unloadable() : TypeDelegator(typeof(Till))
    {
        public override bool IsEnum => throw new FileNotFoundException("An assembly is not deployed.");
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

[GenerateSerializer]
public sealed class Finalized
{
    ~Finalized() => Unconstructed += Name is null ? 1 : 0;

    public static int Unconstructed { get; private set; }

    [Id(0)]
    public string Name { get; set; } = "";
}

public sealed class TillGrain : JournaledGrain<Till, Till>, ITillGrain
{
    public Task<decimal> GetSumAsync() => Task.FromResult(State.Sum);
}
