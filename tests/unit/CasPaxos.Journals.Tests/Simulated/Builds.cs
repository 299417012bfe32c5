using System.Buffers;
using System.Text.Json;
using CasPaxos.Orleans;
using CasPaxos.Orleans.EventSourcing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;
using Orleans.Storage;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>The builds of one application. Only <see cref="LowerVersion"/> has another version of snapshots.</summary>
internal enum Build
{
    Right,
    Throws,
    IgnoresRefunds,
    LacksTip,
    LacksPoints,
    LowerVersion,
}

internal record ShortSale(long Id, string Kind, int Amount);

internal sealed record Sale(long Id, string Kind, int Amount, int Tip) : ShortSale(Id, Kind, Amount);

internal class ShortLedger
{
    public int Sum { get; set; }
}

internal sealed class Ledger : ShortLedger
{
    /// <summary>One for each event.</summary>
    public int Points { get; set; }
}

/// <summary>Runs the shipped journal with the code of a <see cref="Build"/>.</summary>
internal static class Builds
{
    public const int Version = 1;

    public static IServiceProvider Services { get; } = new ServiceCollection()
        .AddSerializer(static builder => builder.Configure(
            static types => types.FieldCodecs.UnionWith([typeof(LedgerCodec), typeof(ShortLedgerCodec)])))
        .BuildServiceProvider();

    public static Serializer Binary { get; } = Services.GetRequiredService<Serializer>();

    public static JournalParts<TView, TEvent> Assemble<TView, TEvent>(
        Process process, Build build, int? keepEvents, int version = Version)
        where TView : ShortLedger, new()
        where TEvent : ShortSale
    {
        var options = new CasPaxosLogConsistencyOptions
        {
            GrainStorageSerializer = new PlainJson(),
            SnapshotEvents = 2,
            SnapshotVersion = build == Build.LowerVersion ? 0 : version,
            KeepEvents = keepEvents,
        };

        // The right build throws too, if its configuration is wrong.
        var id = $"{(build == Build.Throws ? Build.Right : build)}";
        return new(
            process.OpenLog(Activation.LogName),
            options,
            Binary,
            new RunningBuild(typeof(Builds), typeof(TView), typeof(TEvent), options, Services) { Id = id },
            (view, sale) => Apply(build, view, sale),
            new AgeClock(process.Time, static () => Task.FromResult<DateTimeOffset?[]>([])),
            Deployment.NewReports(),
            default);
    }

    public static int ValueOf(ShortSale sale) =>
        sale.Kind == "refund" ? -sale.Amount : sale.Amount + ((sale as Sale)?.Tip ?? 0);

    private static void Apply(Build build, ShortLedger view, ShortSale sale)
    {
        if (build == Build.Throws && sale.Amount % 4 == 0)
        {
            throw new InvalidOperationException("A bug.");
        }

        if (build == Build.IgnoresRefunds && sale.Kind == "refund")
        {
            return;
        }

        view.Sum += ValueOf(sale);
        if (view is Ledger ledger && build != Build.LowerVersion)
        {
            ledger.Points++;
        }
    }

    private sealed class LedgerCodec : TextCodec<Ledger>;

    private sealed class ShortLedgerCodec : TextCodec<ShortLedger>;

    /// <summary>Caches need Orleans' serializer, and its generator does not run for mutants.</summary>
    private abstract class TextCodec<T> : IFieldCodec<T>
    {
        public void WriteField<TBuffer>(ref Writer<TBuffer> writer, uint fieldIdDelta, Type? expectedType, T? value)
            where TBuffer : IBufferWriter<byte> =>
            StringCodec.WriteField(ref writer, fieldIdDelta, JsonSerializer.Serialize(value));

        public T ReadValue<TInput>(ref Reader<TInput> reader, Field field) =>
            JsonSerializer.Deserialize<T>(StringCodec.ReadValue(ref reader, field)!)!;
    }
}

/// <summary>Stores no names of types, so that the classes of several builds can live in one process.</summary>
internal sealed class PlainJson : IGrainStorageSerializer
{
    public BinaryData Serialize<T>(T? input) => new(JsonSerializer.SerializeToUtf8Bytes(input));

    public T Deserialize<T>(BinaryData input) => JsonSerializer.Deserialize<T>(input)!;
}
