using CasPaxos.Orleans.Admin;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>An import from Orleans' table on MariaDB or MySQL, into a replica on the same server.</summary>
public abstract class MySqlImportSuite(string? skipReason, Func<Task<MariaDbServer>> server)
{
    private const string Invariant = $"Invariant={MariaDbServer.Invariant};";

    /// <summary>The shape of the table in Orleans' script: no key, text without case, and null extensions.</summary>
    private const string AsOrleansHasIt = """
        ALTER TABLE OrleansStorage DROP PRIMARY KEY, ADD INDEX (GrainIdHash, GrainTypeHash),
            MODIFY GrainTypeString NVARCHAR(512) NOT NULL, MODIFY GrainIdExtensionString NVARCHAR(512) NULL,
            MODIFY ServiceId NVARCHAR(150) NOT NULL;
        UPDATE OrleansQuery SET QueryText = REPLACE(
            REPLACE(QueryText, 'coalesce(@GrainIdExtensionString, '''')', '@GrainIdExtensionString'),
            'GrainIdExtensionString = ', 'GrainIdExtensionString <=> ');
        """;

    private readonly string _name = $"t{Guid.NewGuid():n}";
    private string _replica = "";

    private MariaDbServer Server { get; set; } = null!;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Grains_find_the_states_that_Orleans_has_written(bool isOrleansScript)
    {
        await CreateAsync(isOrleansScript);
        await AdoNetSource.WriteNotesAsync(MariaDbServer.Invariant, Server.ConnectionString(_name));

        var imported = await ImportAsync(ImportTests.Mappings);
        var again = await ImportAsync(ImportTests.Mappings);

        Assert.True(imported.ExitCode == 2, imported.ToString()); // Because of the keys that the table has lost.
        Assert.Equal(
            (ImportTests.NotesCount, ImportTests.LossyRows, 1, ImportTests.NotesCount),
            (Count(imported, "created"), Count(imported, "refused"), Count(imported, "cleared"), Count(again, "same")));
        await using var silo = await AdoNetSource.StartSiloAsync(
            silo => silo.AddCasPaxosGrainStorageAsDefault(options => options.ConnectionStrings.Add(_replica)));

        // The table of our own script does not tell an empty extension from none.
        foreach (var note in AdoNetSource.Notes(silo.Client)
            .Where(note => isOrleansScript || !$"{note.GetGrainId()}".EndsWith('+')))
        {
            Assert.Equal((AdoNetSource.TextOf(note), true), await note.GetAsync());
        }

        Assert.Equal(("fresh", false), await AdoNetSource.Cleared(silo.Client).GetAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Every_page_is_read_and_rows_that_are_there_twice_are_refused()
    {
        await CreateAsync(isOrleansScript: true);
        var small = Enumerable.Range(0, 1200).Select(i => Row(i, "'x'")).ToList();
        var large = Enumerable.Range(2000, 12).Select(i => Row(i, "REPEAT('x', 3000000)"));
        await InsertAsync([.. small, .. small[..600], .. small[600..601], .. small[600..601], .. large]);
        await InsertAsync([Row(1, "'x'", hash: int.MinValue), Row(2, "'x'", hash: int.MaxValue)]);

        var result = await ImportAsync(["--state", "note=n:integer", "--dry-run"]);

        Assert.Equal((1816, 611, 1205), (Count(result, "read"), Count(result, "created"), Count(result, "refused")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_service_has_the_rows_that_Orleans_would_find_and_older_columns_are_no_cleared_states()
    {
        await CreateAsync(isOrleansScript: true);
        await InsertAsync([Row(1, "'x'"), Row(2, "'x'", "SHOP"), Row(3, "'x'", "other"), Row(4, "NULL")]);
        await Server.ExecuteAsync(
            "ALTER TABLE OrleansStorage ADD PayloadJson JSON; UPDATE OrleansStorage SET PayloadJson = '{}'", _name);

        var result = await ImportAsync(["--state", "note=n:integer", "--service-id", "shop"]);

        Assert.Equal((3, 2, 1), (Count(result, "read"), Count(result, "created"), Count(result, "refused")));
        Assert.Contains("column PayloadJson", result.Text);
        Assert.Equal(0, (await RunAsync("get", "grains/shop/n/2/note")).ExitCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_advice_for_a_string_without_its_driver_works_and_the_mirror_gives_none()
    {
        await CreateAsync(isOrleansScript: true);
        var bare = Server.ConnectionString(_name).Replace(";SslMode=Disabled", "", StringComparison.Ordinal);
        string[] import = ["import-adonet", "--state", "note=n:integer", "--from"];
        string[] mirror = ["mirror-adonet", "--service-id", "shop", "--to"];

        var without = await RunAsync([.. import, bare]);
        var advised = await RunAsync([.. import, Invariant + bare]);
        var noTable = await RunAsync([.. import, _replica]);
        var move = await Cli.RunAsync(
            ["cluster", "confirm-move", "--incarnation", $"{Guid.NewGuid()}", "--database", bare]);
        var migrate = await Cli.RunAsync(["migrate", "--direct", bare]);
        var salvage = await Cli.RunAsync(["salvage", "-", "--from", bare]);

        Assert.All([without, move, migrate, salvage], refused => Assert.Contains($"'{Invariant}'", refused.Errors));
        Assert.Equal(0, advised.ExitCode);
        Assert.Equal(6, noTable.ExitCode);
        Assert.Matches("The states cannot be read: .*OrleansStorage", noTable.Errors);
        Assert.All(
            [await RunAsync([.. mirror, bare]), await RunAsync([.. mirror, Invariant + bare])],
            refused => Assert.Contains("only to PostgreSQL", refused.Errors));
    }

    private static int Count(CliResult result, string name) => result.Json.GetProperty(name).GetInt32();

    private static string Row(int number, string payload, string service = "shop", int? hash = null) =>
        FormattableString.Invariant(
            $"({hash ?? HashOf(number)}, 7, 0, {number}, 'note', NULL, '{service}', {payload}, NOW(), 1)");

    private static int HashOf(int number) => StockKey.Of(GrainIdKeyExtensions.CreateIntegerKey(number)).Hash;

    private Task InsertAsync(string[] rows) =>
        Server.ExecuteAsync($"INSERT INTO OrleansStorage VALUES {string.Join(", ", rows)}", _name);

    private async Task CreateAsync(bool isOrleansScript)
    {
        Skip.For(skipReason);
        Server = await server();
        await Server.CreateStorageAsync(_name);
        await (isOrleansScript ? Server.ExecuteAsync(AsOrleansHasIt, _name) : Task.CompletedTask);
        _replica = await Server.CreateReplicaAsync($"{_name}_replica");
        Assert.Equal(0, (await RunAsync("init")).ExitCode);
    }

    private Task<CliResult> RunAsync(params string[] arguments) =>
        Cli.RunAsync([.. arguments, "--direct", _replica, "--timeout", "60"]);

    private Task<CliResult> ImportAsync(string[] arguments) =>
        RunAsync(["import-adonet", "--json", "--from", Invariant + Server.ConnectionString(_name), .. arguments]);
}

public sealed class ImportFromMariaDb()
    : MySqlImportSuite(MariaDbServer.SkipReason, static () => SharedServers.MariaDbAsync());

[Trait("Category", "Slow")]
public sealed class ImportFromMySql() : MySqlImportSuite(MariaDbServer.MySqlSkipReason, SharedServers.MySqlAsync);
