using System.Globalization;
using System.Transactions;
using CasPaxos.Acceptors;
using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests;

/// <summary>What a replica must do on every product and with every driver, beside the acceptor's rules.</summary>
public abstract class StoreSuite(DatabaseServer server) : AcceptorSuite, IDisposable
{
    private static readonly string[] Keys = ["a", "a\0", "b", "b/1", "b/2", "c", "\uFFFD", "\U0001F600"];

    private readonly TestScope _scope = new();

    public void Dispose()
    {
        _scope.Dispose();
        GC.SuppressFinalize(this);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Random_batches_and_listings_of_two_processes_equal_those_of_an_acceptor_in_memory(int seed)
    {
        var (store, model, random) = (await NewAsync(), new MemoryAcceptor(), new Random(seed));
        for (var step = 0; step < 150; step++)
        {
            var acceptor = random.Next(4) == 0 ? store.Right : store.Left;
            var requests = Enumerable.Range(0, 6).Select(_ => NextRequest(random, 1, step, epochs: false)).ToList();
            AcceptorCall[] batch = [.. requests.Where(request => LaneOf(request) == LaneOf(requests[0]))
                .Select(request => new AcceptorCall(new(Keys[random.Next(Keys.Length)]), request))];
            var scan = new ScanRequest(1, random.Next(3) == 0 ? "b" : "", NextKey(random), random.Next(1, 9))
            {
                Through = NextKey(random),
                WithValues = random.Next(2) == 0,
            };

            Assert.Equal(
                (await model.AskAsync(batch, default)).Select(Text),
                (await acceptor.AskAsync(batch, default)).Select(Text));
            Assert.Equal(TextOf(await model.ScanAsync(scan, default)), TextOf(await acceptor.ScanAsync(scan, default)));
        }

        static Lane LaneOf(AcceptorRequest request) =>
            request is AcceptorRequest.Read ? Lane.Read : request is AcceptorRequest.Erase ? Lane.Erase : Lane.Write;
    }

    [Fact]
    public async Task A_batch_above_the_size_of_a_command_is_stored_and_a_page_ends_at_its_bytes()
    {
        var acceptor = (await NewAsync()).Left;
        var value = new string('\\', 1024 * 1024); // The driver sends two bytes for each.

        var replies = await acceptor.AskAsync(
            [.. Enumerable.Range(10, 10).Select(i => AcceptCall($"large{i}", B(1), value)),
                .. Enumerable.Range(0, 600).Select(i => AcceptCall($"small{i}", B(1), "v"))],
            default);
        var page = await acceptor.ScanAsync(new(1, "", null, 1000) { WithValues = true }, default);
        var heads = await acceptor.ScanAsync(new(1, "", null, 1000), default);

        Assert.All(replies, static reply => Assert.IsType<AcceptorReply.Accepted>(reply));
        Assert.Equal((4, false), (page.Rows.Count, page.Complete));
        Assert.All(page.Rows, row => Assert.True(row.Value.Span.SequenceEqual(Bytes(value).Span)));
        Assert.Equal((610, true), (heads.Rows.Count, heads.Complete));
    }

    [Fact]
    public async Task A_snapshot_keeps_its_moment_while_registers_change()
    {
        var store = await NewAsync();
        var snapshots = ((AdoNetAcceptor)store.Left).Snapshots;
        await store.Right.AcceptAsync("a", B(1), "old");
        var id = await snapshots.OpenAsync(1, default);

        await snapshots.HoldAsync(id, Hold.LimitMax, default);
        Assert.True(await snapshots.ReleaseAsync(id, default));
        await store.Right.AskAsync([AcceptCall("a", B(2), "new"), AcceptCall("b", B(2), "new")], default);

        var page = await snapshots.ReadAsync(id, after: null, limit: 10, default);
        Assert.Equal((B(1), true), (Assert.Single(page.Rows).Accepted, page.Complete));
        Assert.Equal(Bytes("old").ToArray(), page.Rows[0].Value.ToArray());
    }

    [Fact]
    public async Task A_backup_that_freezes_in_its_hold_stops_no_writer_and_loses_its_snapshot()
    {
        var store = await NewAsync();
        var snapshots = ((AdoNetAcceptor)store.Left).Snapshots;
        await store.Right.AcceptAsync("a", B(1), "old"); // So that its next write goes out without a read.
        var id = await snapshots.OpenAsync(1, default);
        await snapshots.HoldAsync(id, TimeSpan.FromMilliseconds(75), default);

        Assert.IsType<AcceptorReply.Accepted>(await store.Right.AcceptAsync("a", B(2), "new"));

        Assert.False(await snapshots.ReleaseAsync(id, default));
        await Replicas.RefusalOfAsync(snapshots.ReadAsync(id, after: null, limit: 10, default));
    }

    [Fact]
    public async Task A_write_inside_a_transaction_that_rolls_back_stays()
    {
        var store = await NewAsync();

        using (new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
        {
            await store.Left.AcceptAsync("a", B(1), "v");
        }

        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), await store.Right.ReadAsync("a"));
    }

    [Fact]
    public async Task Of_concurrent_initialisations_at_most_one_succeeds_and_a_later_one_is_refused()
    {
        var database = await server.NewDatabaseAsync();

        var attempts = Enumerable.Range(0, 3).Select(_ => Replicas.InitializeAsync(database)).ToList();
        await ((Task)Task.WhenAll(attempts)).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var made =
            attempts.SingleOrDefault(static one => one.IsCompletedSuccessfully) ?? Replicas.InitializeAsync(database);

        Assert.Equal((await made).ClusterId, (await _scope.OpenAsync(database)).Configuration.ClusterId);
        await Assert.ThrowsAsync<ClusterException>(() => Replicas.InitializeAsync(database));
        Assert.Empty(
            (await (await _scope.OpenAsync(database)).AcceptorOf().ScanAsync(new(1, "", null, 9), default)).Rows);
    }

    protected override async Task<StoreUnderTest> NewAsync()
    {
        var database = await server.NewDatabaseAsync();
        var configuration = await Replicas.InitializeAsync(database);
        return new(
            (await _scope.OpenAsync(database)).AcceptorOf(),
            (await _scope.OpenAsync(database)).AcceptorOf(),
            configuration);
    }

    private static RegisterKey? NextKey(Random random) =>
        random.Next(2) == 0 ? null : new RegisterKey(Keys[random.Next(Keys.Length)]);

    private static string TextOf(ScanPage page) => string.Create(
        CultureInfo.InvariantCulture,
        $"{page.Complete} {page.Floors} {string.Join("; ", page.Rows.Select(
            static row => $"{row.Key} {Text(new AcceptorRow(row.Promised, row.AcceptedBallot, row.Value))}"))}");
}

public sealed class OnMariaDb(MariaDb server) : StoreSuite(server), IClassFixture<MariaDb>;

[Trait("Category", "Slow")]
public sealed class OnMariaDbWithOddDefaults(OddMariaDb server) : StoreSuite(server), IClassFixture<OddMariaDb>;

[Trait("Category", "Slow")]
public sealed class OnMySql(MySql84 server) : StoreSuite(server), IClassFixture<MySql84>;

[Trait("Category", "Slow")]
public sealed class OnMySqlWithItsOwnDriver(MySqlWithItsOwnDriver server)
    : StoreSuite(server), IClassFixture<MySqlWithItsOwnDriver>;

[Trait("Category", "Slow")]
public sealed class OnMariaDbWithOldestDriver(MariaDbWithOldestDriver server)
    : StoreSuite(server), IClassFixture<MariaDbWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class OnMySqlWithItsOldestDriver(MySqlWithItsOldestDriver server)
    : StoreSuite(server), IClassFixture<MySqlWithItsOldestDriver>;

[Trait("Category", "Slow")]
public sealed class OnSqlServer(NamedSqlServer server) : StoreSuite(server), IClassFixture<NamedSqlServer>;
