using System.Data;
using System.Globalization;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using static System.FormattableString;
using static CasPaxos.Docs.Tests.CapacityLoad;

namespace CasPaxos.Docs.Tests;

/// <summary>Reads the formulas of docs/reference/capacity.md, and compares them with measurements.</summary>
[Collection(CommandTests.OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed class CapacityTests(ITestOutputHelper output)
{
    private readonly Dictionary<string, double> _variables = new() { ["K"] = KeyBytes };

    public static TheoryData<int, int, int> Loads => new() { { 5000, 128, 1 }, { 300, 128, 70 }, { 300, 20_000, 2 } };

    [Fact]
    public Task Small_registers_need_what_the_page_says() =>
        A_node_needs_the_disk_and_a_client_the_memory_that_the_page_says(count: 5000, bytes: 128, changes: 1);

    [Theory]
    [InlineData(300, 128, 70)]
    [InlineData(300, 20_000, 2)]
    [Trait("Category", "Slow")]
    public async Task A_node_needs_the_disk_and_a_client_the_memory_that_the_page_says(
        int count, int bytes, int changes)
    {
        var (succeeded, printed) = await Processes.TryRunAsync(Processes.Command(
            "dotnet", "exec", typeof(CapacityLoad).Assembly.Location, $"{count}", $"{bytes}", $"{changes}"));
        Assert.True(succeeded, printed);
        var sizes = Array.ConvertAll(printed.Trim().Split('\n'), long.Parse);

        Describe(count, bytes, changes);
        Compare("memory of the proposers", sizes[0]);
        Compare("record of a register", sizes[1]);
        Compare("log and reserve of a node", sizes[2]);
        Compare($"node's data file, {(_variables["R"] <= 512 ? "small" : "large")}", sizes[3]);
    }

    [Theory]
    [MemberData(nameof(Loads))]
    [Trait("Category", "Slow")]
    public async Task A_database_needs_the_disk_and_the_log_that_the_page_says(int count, int bytes, int changes)
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.StartAsync(slots: 1, server: new()
        {
            InMemory = true,
            Settings = new Dictionary<string, string> { ["autovacuum"] = "off" }, // It would run at random moments.
        });
        Describe(count, bytes, changes);
        var client = new RegisterClient(
            postgres.Cluster.Configuration, postgres.Cluster.Acceptors, options: PatientOptions.Client);
        await WriteAsync(client, count, bytes, changes);
        Compare("table of a database", await AskAsync(postgres, "pg_total_relation_size('caspaxos.register')"));

        var before = await AskAsync(postgres, "pg_current_wal_lsn() - '0/0'");
        await WriteAsync(client, count, bytes, changes: 1);
        Compare("WAL of a database", await AskAsync(postgres, "pg_current_wal_lsn() - '0/0'") - before);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Silos_open_no_more_connections_than_the_page_says()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.StartAsync(server: new() { InMemory = true });
        await using var silos = await SiloProcessCluster.StartAsync(postgres, new() { MembershipInRegisters = true });
        await using var clients = await SiloClients.OfAllAsync(silos, 1);

        await WriteAsync(clients.Registers[0], count: 500, bytes: 16, changes: 1);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => clients.Registers[0].ListAsync("")));

        // Connections are opened only when they are needed, so most of the limit is seldom used.
        (_variables["S"], _variables["D"], _variables["M"], _variables["G"]) = (3, 1, 2, 0);
        const string Others = "count(*) - 1 FROM pg_stat_activity WHERE backend_type = 'client backend'";
        Compare("connections", await AskAsync(postgres, Others), shareMin: 0.1);
    }

    private static async Task<long> AskAsync(PostgresTestCluster postgres, string what) =>
        Convert.ToInt64(await postgres.Servers[0].ExecuteAsync($"SELECT {what}"), CultureInfo.InvariantCulture);

    private void Describe(int count, int bytes, int changes)
    {
        (_variables["N"], _variables["P"], _variables["W"]) = (count, count, count);
        (_variables["V"], _variables["C"]) = (bytes, Math.Min(changes, 64));
        _variables["R"] = Calculate("record of a register");
    }

    /// <summary>A formula must not be below the measurement, nor so far above it that it is useless.</summary>
    private void Compare(string what, long measured, double shareMin = 0.33)
    {
        var planned = Calculate(what);
        output.WriteLine($"{what}: {measured:N0} of {planned:N0} ({measured / planned:P0})");
        Assert.InRange(measured / planned, shareMin, 1);
    }

    private double Calculate(string what)
    {
        var row = File.ReadLines(Checkout.PathOf("docs", "reference", "capacity.md"))
            .Single(line => line.StartsWith($"| {what}", StringComparison.Ordinal));
        var formula = Regex.Replace(
            row.Split('`')[^2].Replace('×', '*').Replace(",", ""),
            "[A-Z]",
            name => Invariant($"{_variables[name.Value]:F1}"));
        using var calculator = new DataTable();
        return Convert.ToDouble(calculator.Compute(formula, filter: null), CultureInfo.InvariantCulture);
    }
}
