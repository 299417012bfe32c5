using CasPaxos.Orleans.Admin;
using CasPaxos.Testing;
using Npgsql;
using Orleans.TestingHost;

namespace CasPaxos.Client.Tests;

/// <summary>A database with the states of grains that used Orleans' own ADO.NET storage.</summary>
public sealed class AdoNetSource : IAsyncLifetime
{
    internal const string Service = "notes of ours";

    /// <summary>Text keys that the table keeps unchanged, although some of them look like numbers or Guids.</summary>
    internal static readonly string[] Texts =
    [
        "adam", "Adam", "ключ/№1", "a b+c", "+5", "5 ", "g5", "x'; --", "0x5", "-5", "FFFFFFFFFFFFFFFFF",
        "20240101000000000000000000000042", "00000000000000000000000000000007+x", "12345678901234567890123456789012+",
        new string('k', 500),
    ];

    /// <summary>Text keys that the table stores as numbers or Guids, and so loses.</summary>
    internal static readonly string[] Lossy =
    [
        "12", "ada", "DEF+x", "0+x", "00+x", "1+", "FFFFFFFFFFFFFFFF",
        "ABCDEF00000000000000000000000001", "abcdef00000000000000000000000002+y",
    ];

    private static readonly long[] Integers = [0, 5, -1, 0x12, long.MaxValue, long.MinValue];

    private static readonly Guid[] Guids =
        [Guid.Empty, new("00000000-0000-0000-0000-000000000005"), new("0f8b6d2c-1a5e-4f0b-9c3d-77aa10e0b1ff")];

    /// <summary>The database.</summary>
    internal string Database { get; private set; } = "";

    /// <summary>The grains whose keys and states are completely in the table.</summary>
    internal static IEnumerable<INoteGrain> Notes(IGrainFactory grains) =>
    [
        .. Texts.Select(key => grains.GetGrain<ITextNoteGrain>(key)),
        .. Integers.Select(key => grains.GetGrain<IIntegerNoteGrain>(key)),
        .. Integers.Select(key => grains.GetGrain<IIntegerCompoundNoteGrain>(key, "x+/")),
        .. Guids.Select(key => grains.GetGrain<IGuidNoteGrain>(key)),
        .. Guids.Select(key => grains.GetGrain<IGuidCompoundNoteGrain>(key, "x+/")),
    ];

    /// <summary>The text that a grain has stored.</summary>
    internal static string TextOf(INoteGrain grain) => $"This is {grain.GetGrainId()}.";

    /// <summary>A grain that has cleared its state.</summary>
    internal static INoteGrain Cleared(IGrainFactory grains) => grains.GetGrain<ITextNoteGrain>("cleared");

    /// <summary>Starts one silo.</summary>
    internal static async Task<InProcessTestCluster> StartSiloAsync(Action<ISiloBuilder> configure)
    {
        var builder = new InProcessTestClusterBuilder(1);
        builder.Options.ServiceId = Service;
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((_, silo) => configure(silo));
        var cluster = builder.Build();
        await cluster.DeployAsync();
        return cluster;
    }

    /// <summary>Lets grains write all notes through Orleans' own provider.</summary>
    internal static async Task WriteNotesAsync(string invariant, string database)
    {
        await using var silo = await StartSiloAsync(silo => silo.AddAdoNetGrainStorageAsDefault(options =>
        {
            options.Invariant = invariant;
            options.ConnectionString = database;
        }));
        var lossy = Lossy.Select(key => silo.Client.GetGrain<ITextNoteGrain>(key)).DistinctBy(RowOf);
        await Task.WhenAll(Notes(silo.Client).Concat(lossy).Select(grain => grain.SetAsync(TextOf(grain))));
        await Cleared(silo.Client).SetAsync("soon gone");
        await Cleared(silo.Client).ClearAsync();
    }

    /// <summary>Makes a database with an empty table.</summary>
    internal static async Task<string> NewDatabaseAsync()
    {
        var database = await SharedServers.NewPostgresDatabaseAsync();
        await RunAsync(
            database, await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")));
        return database;
    }

    internal static async Task RunAsync(string database, string sql)
    {
        await using var source = NpgsqlDataSource.Create(database);
        await using var command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync();
    }

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is not null)
        {
            return;
        }

        Database = await NewDatabaseAsync();
        await WriteNotesAsync("Npgsql", Database);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>The row of a text key. Two texts with the same row would conflict.</summary>
    private static StockKey RowOf(ITextNoteGrain grain) => StockKey.Of(grain.GetGrainId().Key);
}
