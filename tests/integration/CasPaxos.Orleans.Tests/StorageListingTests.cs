using CasPaxos.Orleans.Slots;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Acceptors;
using Microsoft.Extensions.Hosting;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Orleans.Tests;

/// <summary>What a replica in ADO.NET grain storage lists for a change of the members (rules M5 and M8).</summary>
[Collection(StorageServer.Collection)]
public sealed class StorageListingTests(StorageServer shared) : IDisposable
{
    private static readonly ScanRequest All = new(Epoch: 1, Prefix: "", After: null, Limit: 100) { IsOfChange = true };

    private readonly CasPaxosOptions _options = StorageSlotHost.Options(StorageSlotHost.Name);
    private readonly List<IHost> _hosts = [];
    private string _database = "";
    private Configuration? _first;

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        Npgsql.NpgsqlConnection.ClearAllPools();
    }

    [Fact]
    public async Task Pages_have_values_tombstones_and_promises_in_order_and_the_floors_of_erased_registers()
    {
        var acceptor = await BeginAsync();
        await acceptor.AcceptAsync("é", B(4), new string('v', 5000), next: B(6));
        await acceptor.PrepareAsync("b", B(3));
        await acceptor.AcceptAsync("Z", B(2), Tombstone);
        await acceptor.AcceptAsync("erased", B(9), Tombstone);
        await acceptor.EraseAsync("erased", B(9), version: 7);
        var neighbour = StorageSlotHost.Options(StorageSlotHost.Name);
        await StorageSlotHost.InitializeAsync(Host(), neighbour);
        await (await StorageSlotHost.OpenAcceptorAsync(Host(), neighbour)).AcceptAsync("foreign", B(1), "v");

        var first = await acceptor.ScanAsync(All with { Limit = 2 }, default);
        var second = await acceptor.ScanAsync(All with { After = first.Rows[^1].Key, Limit = 1 }, default);

        Assert.Equal(
            [("Z", B(2), B(2)), ("b", Ballot.Zero, B(3)), ("é", B(4), B(6))],
            first.Rows.Concat(second.Rows).Select(row => (row.Key.Text, row.AcceptedBallot, row.Promised)));
        Assert.Equal((false, true), (first.Complete, second.Complete));
        Assert.Equal(RecordHead.BytesMax, second.Rows[0].Value.Length);
        Assert.All([first, second], page => Assert.Equal(new Floors(B(9), 7), page.Floors));
    }

    [Fact]
    public async Task Each_epoch_lists_all_that_was_accepted_before_it_and_only_for_a_change()
    {
        var acceptor = await BeginAsync();
        var other = await StorageSlotHost.OpenAcceptorAsync(Host(), _options);
        await acceptor.ScanAsync(All, default);
        await other.AcceptAsync("late", B(1), "v");

        var early = await RefusedAsync(acceptor, All with { Epoch = 2 });
        await other.ConfigureAsync(_first!.Readdress(0, "elsewhere"), default);
        await RefusedAsync(acceptor, All);
        var page = await acceptor.ScanAsync(All with { Epoch = 2 }, default);

        Assert.Contains("epoch is 1, not 2", early, StringComparison.Ordinal);
        Assert.Equal("late", Assert.Single(page.Rows).Key.Text);
        Assert.Contains(
            "cannot list",
            await RefusedAsync(acceptor, All with { Epoch = 2, IsOfChange = false }),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PayloadBinary = NULL", "was cleared")]
    [InlineData("PayloadBinary = 'nonsense'", "cannot be read")]
    [InlineData("GrainIdExtensionString = GrainIdExtensionString || '0'", "does not hold its register")]
    public async Task A_row_whose_key_is_not_certain_ends_the_listing(string damage, string problem)
    {
        var acceptor = await BeginAsync();
        await acceptor.AcceptAsync("a", B(1), "v");

        await StorageServer.RunAsync(
            _database, $"UPDATE OrleansStorage SET {damage} WHERE GrainTypeString = 'caspaxos.register'");

        Assert.Contains(problem, await RefusedAsync(acceptor, All), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_storage_whose_queries_use_another_table_is_not_taken_for_an_empty_one()
    {
        StorageServer.Need();
        _database = await shared.NewStorageDatabaseAsync();
        await StorageServer.RunAsync(_database, """
            CREATE TABLE states (LIKE orleansstorage INCLUDING ALL);
            UPDATE orleansquery SET querytext = replace(querytext, 'orleansstorage', 'states')
            """);
        await StorageSlotHost.InitializeAsync(Host(), _options);
        var acceptor = await StorageSlotHost.OpenAcceptorAsync(Host(), _options);
        await acceptor.AcceptAsync("a", B(1), "v");

        Assert.Contains("does not show the replica", await RefusedAsync(acceptor, All), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(150_000)]
    [InlineData(int.MaxValue)]
    public void Rows_come_back_in_the_byte_order_of_keys_however_many_runs_they_fill(int runBytes)
    {
        string[] starts = ["a", "\U0001F600", "\uFFFD"]; // The last two have another order in UTF-16.
        var rows = Enumerable.Range(0, 2000)
            .Select(i => new ScannedRow(new($"{starts[i % 3]}{i}"), B(i), Bytes($"{i}"), B(i + 1, P2))).ToArray();
        new Random(1).Shuffle(rows);
        using var sorted = new SortedRows(runBytes);
        Array.ForEach(rows, sorted.Add);

        List<ScannedRow> read = [];
        while (sorted.ReadAfter(read is [.., var last] ? last.Key : null).Take(256).ToList() is [_, ..] page)
        {
            read.AddRange(page);
        }

        Assert.Equal(
            rows.OrderBy(row => Convert.ToHexString(row.Key.ToUtf8()), StringComparer.Ordinal).Select(Describe),
            read.Select(Describe));

        static object Describe(ScannedRow row) =>
            (row.Key, row.AcceptedBallot, Convert.ToHexString(row.Value.Span), row.Promised);
    }

    private static async Task<string> RefusedAsync(IAcceptor acceptor, ScanRequest request) =>
        (await Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.ScanAsync(request, default))).Message;

    private async Task<IAcceptor> BeginAsync()
    {
        StorageServer.Need();
        _database = await shared.NewStorageDatabaseAsync();
        _first = await StorageSlotHost.InitializeAsync(Host(), _options);
        return await StorageSlotHost.OpenAcceptorAsync(Host(), _options);
    }

    private IServiceProvider Host()
    {
        _hosts.Add(StorageSlotHost.Build(silo => silo.AddCasPaxosAdoNetSlot(
            StorageSlotHost.Name, storage => (storage.Invariant, storage.ConnectionString) = ("Npgsql", _database))));
        return _hosts[^1].Services;
    }
}
