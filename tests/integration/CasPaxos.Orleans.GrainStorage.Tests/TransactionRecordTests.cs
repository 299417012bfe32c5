using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.GrainStorage.Tests.Transactions;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;
using Record = Orleans.Transactions.TransactionalStateRecord<CasPaxos.Orleans.GrainStorage.Tests.Shelf>;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Commands read and settle random records without their classes, exactly as a silo does with them.</summary>
public sealed class TransactionRecordTests : IDisposable
{
    private static readonly TransactionalClass Typed = TransactionalClass.Of(typeof(Shelf))!;

    private readonly IHost _silo = OptionsTests.Build(static _ => { }); // Only a silo has references to grains.

    [Theory]
    [InlineData("json")]
    [InlineData("binary")]
    [InlineData("binary without a shape")]
    public async Task A_settled_record_has_the_chosen_state_with_all_objects_that_it_has_shared(string format)
    {
        var (write, read) = Open(format);
        var reader = new TransactionReader(new MemoryCluster().Client());
        for (var seed = 0; seed < 150; seed++)
        {
            var random = new Random(seed);
            var original = NewRecord(random);
            var (stored, expected) = (write(original), Typed.Outline(original));
            var number = original.CommittedSequenceId + random.Next(original.PendingStates.Count + 1);

            Assert.Equivalent(expected, TransactionReader.Read(stored), strict: true);
            var settled = await reader.SettleAsync(new(new(), default, stored), number, default);

            Typed.Settle(original, number);
            Assert.Null(StateGraph.FindDifference(original, read(settled!.Value)));
            Assert.Equal(write(original).Shape.ToArray(), settled.Value.Shape.ToArray());

            var damaged = stored.Payload.ToArray();
            damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            await reader.SettleAsync(new(new(), default, stored with { Payload = damaged }), number, default);
        }
    }

    public void Dispose() => _silo.Dispose();

    private (Func<Record, GrainStateRecord> Write, Func<GrainStateRecord, Record?> Read) Open(string format)
    {
        var json = ActivatorUtilities.CreateInstance<JsonGrainStorageSerializer>(_silo.Services);
        var binary = new BinaryStates(json, _silo.Services);
        var usual = format == "json" ? json : binary.Reader;
        return format == "binary"
            ? (record => binary.Write(record, null), stored => binary.Read<Record>(stored).State)
            : (record => new(false, null, usual.Serialize(record).ToMemory()),
                stored => usual.Deserialize<Record>(new BinaryData(stored.Payload)));
    }

    private Record NewRecord(Random random)
    {
        var items = new List<ShelfItem>();
        var record = new Record { CommittedState = NewShelf(), CommittedSequenceId = random.Next(3) * 1000 };
        record.Metadata.TimeStamp = NewTime();
        for (var i = random.Next(3); i > 0; i--)
        {
            record.Metadata.CommitRecords[NewId()] =
                new() { Timestamp = NewTime(), WriteParticipants = [NewParty(), NewParty()] };
        }

        for (var i = random.Next(4); i > 0; i--)
        {
            record.PendingStates.Add(new PendingTransactionState<Shelf>
            {
                SequenceId = record.CommittedSequenceId + record.PendingStates.Count + 1,
                TransactionId = $"{NewId()}",
                TimeStamp = NewTime(),
                TransactionManager = NewParty(),
                State = NewShelf(),
            });
        }

        return record;

        Guid NewId() => new(random.GetItems<byte>([0, 1, 128, 255], 16));

        DateTime NewTime() => DateTime.UnixEpoch.AddTicks(random.NextInt64(1L << 54));

        Shelf NewShelf() => new()
        {
            Items = [.. Enumerable.Range(0, random.Next(4)).Select(_ => NewItem())],
            Notes = { ["text"] = "\"$ref\":\"2\" ü", ["time"] = "2026-12-21T14:05:00+01:00" },
        };

        ShelfItem NewItem()
        {
            var inner = items.Count > 0 && random.Next(2) == 0 ? items[random.Next(items.Count)] : null;
            items.Add(inner is not null && random.Next(2) == 0 ? inner
                : random.Next(3) == 0 ? new PricedShelfItem { Inner = inner, Price = 1.10m * random.Next() }
                : new ShelfItem { Inner = inner });
            return items[^1];
        }

        ParticipantId NewParty() => new(
            random.Next(2) == 0 ? "main" : "a/b %",
            (GrainReference)_silo.Services.GetRequiredService<IGrainFactory>()
                .GetGrain<IBookGrain>(random.GetString("ab/ü %", 3) + "k", typeof(PlainBookGrain).FullName),
            ParticipantId.Role.Resource | ParticipantId.Role.Manager);
    }
}

[GenerateSerializer]
internal sealed class Shelf
{
    [Id(0)]
    public List<ShelfItem> Items { get; set; } = [];

    [Id(1)]
    public Dictionary<string, string> Notes { get; set; } = [];
}

[GenerateSerializer]
internal class ShelfItem
{
    [Id(0)]
    public ShelfItem? Inner { get; set; }
}

[GenerateSerializer]
internal sealed class PricedShelfItem : ShelfItem
{
    [Id(0)]
    public decimal Price { get; set; }
}
