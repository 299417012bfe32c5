using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>
/// The server or the way to it fails. Every call ends in time, and tells truthfully whether it may have taken effect.
/// Afterwards, calls work again (rules 3 and 11).
/// </summary>
[Trait("Category", "Timing")]
public abstract class OutageSuite(FailingServers servers) : FailureSuite(servers)
{
    [Fact]
    public async Task Asking_a_stopped_server_has_no_effect_once_its_connections_are_known_to_be_gone()
    {
        var acceptor = await StartAsync();
        await Admin.Server.KillAsync();

        await FailAsync(acceptor.AcceptAsync("a", B(2), "v2")); // In doubt, if it finds the end of the old connection.
        for (var attempt = 0; attempt < 3; attempt++)
        {
            Assert.False((await FailAsync(acceptor.AcceptAsync("a", B(2), "v2"))).MayHaveTakenEffect);
        }

        await Admin.Server.RestartAsync();
        await HasAsync(acceptor, 1, "v1");
        AssertEqual(new AcceptorReply.Accepted(B(3)), await AskAsync(acceptor, AcceptCall("a", B(3), "v3")));
    }

    [Fact]
    public async Task What_was_answered_before_a_kill_is_there_after_the_restart() // T-A1, T-A2
    {
        var acceptor = await StartAsync(patient: true);
        await acceptor.PrepareAsync("empty", B(7));
        AssertEqual(new AcceptorReply.Accepted(B(3)), await acceptor.AcceptAsync("a", B(2), "v2", next: B(3)));

        await Admin.Server.KillAsync();
        await FailAsync(acceptor.ReadAsync("a"));
        await Admin.Server.RestartAsync();

        await HasAsync(acceptor, 2, "v2");
        AssertRefused(B(3), await AskAsync(acceptor, PrepareCall("a", B(3))));
        AssertRefused(B(7), await AskAsync(acceptor, AcceptCall("empty", B(6, P2), "w")));
    }

    [Fact]
    public async Task Killing_a_server_under_load_loses_nothing_that_was_answered()
    {
        var acceptor = await StartAsync(patient: true);
        var answered = 0;
        var load = Assert.ThrowsAsync<AcceptorUnavailableException>(async () =>
        {
            for (var i = 1; ; i++)
            {
                var replies = await acceptor.AskAsync(
                    [.. Enumerable.Range(0, 8).Select(k => AcceptCall($"k{k}", B(i), $"v{i}"))], default);
                Assert.All(replies, reply => Assert.IsType<AcceptorReply.Accepted>(reply));
                Volatile.Write(ref answered, i);
            }
        });
        await Eventually.HoldsAsync(() => Task.FromResult(Volatile.Read(ref answered) >= 20 || load.IsCompleted));

        await Admin.Server.KillAsync();
        await load;
        await Admin.Server.RestartAsync();

        var report = Assert.IsType<AcceptorReply.Report>(await AskAsync(acceptor, ReadCall("k0")));
        Assert.InRange(report.AcceptedBallot.Counter, Math.Max(answered, 20), answered + 1);
    }

    [Fact]
    public async Task A_paused_server_costs_a_bounded_wait_and_leaves_the_outcome_open()
    {
        var acceptor = await StartQuietAsync();
        await Admin.Server.PauseAsync();
        try
        {
            var failures = await Task.WhenAll(
                Enumerable.Range(0, 4).Select(i => FailAsync(acceptor.AcceptAsync("a", B(10 + i), "late"))));
            var later = await FailAsync(acceptor.ReadAsync("a"));

            // One call had a connection and was sent. The others waited for a connection until their time was over.
            Assert.Contains(failures, failure => failure.MayHaveTakenEffect);
            Assert.Contains(failures, failure => !failure.MayHaveTakenEffect);
            Assert.False(later.MayHaveTakenEffect);
        }
        finally
        {
            await Admin.Server.ResumeAsync();
        }

        Assert.IsType<AcceptorReply.Report>(await AskAsync(acceptor, ReadCall("a")));
    }

    [Fact]
    public async Task A_statement_that_waits_too_long_is_rolled_back_and_says_so()
    {
        var acceptor = await StartAsync();
        AcceptorUnavailableException failure;
        await using (await Admin.LockAsync(Database, "a"))
        {
            // On a busy machine, the caller may give up before the server does.
            failure = await Eventually.ReachedAsync(
                () => FailAsync(acceptor.AskAsync([AcceptCall("A", B(2), "v2"), AcceptCall("a", B(2), "v2")], default)),
                seen => seen.Message.Contains("timeout", StringComparison.Ordinal));
        }

        Assert.False(failure.MayHaveTakenEffect);
        Assert.Equal(0, await Admin.CountRegistersAsync(Database, "A"));
        AssertEqual(new AcceptorReply.Accepted(B(2)), await AskAsync(acceptor, AcceptCall("a", B(2), "v2")));
    }

    [Fact]
    public async Task A_connection_cut_between_statement_and_reply_leaves_the_outcome_open_and_it_was_applied()
    {
        var acceptor = await StartQuietAsync();
        Ways[0].Mode = ProxyMode.CutBeforeReply;

        var failure = await FailAsync(acceptor.AcceptAsync("a", B(2), "v2"));

        Assert.True(failure.MayHaveTakenEffect);
        Assert.Equal(1, Ways[0].Cuts);
        await AppliedAsync();

        // The same request gets the same answer again, and changes nothing.
        AssertEqual(new AcceptorReply.Accepted(B(2)), await AskAsync(acceptor, AcceptCall("a", B(2), "v2")));
    }

    [Theory]
    [InlineData(ProxyMode.BlackHole, true)]
    [InlineData(ProxyMode.LoseReplies, true)]
    [InlineData(ProxyMode.Refuse, false)]
    public async Task A_network_that_loses_everything_costs_a_bounded_wait(ProxyMode mode, bool firstIsOpen)
    {
        var acceptor = await StartQuietAsync();
        Ways[0].Mode = mode;

        var first = await FailAsync(acceptor.AcceptAsync("a", B(2), "v2"));
        var second = await FailAsync(acceptor.AcceptAsync("a", B(2), "v2"));
        Ways[0].Mode = ProxyMode.Pass;
        Ways[0].CutAll();

        Assert.True(first.MayHaveTakenEffect || !firstIsOpen);
        Assert.False(second.MayHaveTakenEffect);
        AssertEqual(new AcceptorReply.Accepted(B(3)), await AskAsync(acceptor, AcceptCall("a", B(3), "v3")));
    }

    [Fact]
    public async Task A_caller_that_stops_waiting_gets_its_cancellation_and_the_acceptor_goes_on()
    {
        var acceptor = await StartQuietAsync(patient: true);
        Ways[0].Mode = ProxyMode.LoseReplies;
        using var cancellation = new CancellationTokenSource();

        var asking = acceptor.AskAsync([AcceptCall("a", B(2), "v2")], cancellation.Token);
        await AppliedAsync();
        await cancellation.CancelAsync();
        var cancelled = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => asking);
        Ways[0].Mode = ProxyMode.Pass;

        Assert.Contains("may still take effect", cancelled.Message, StringComparison.Ordinal);
        Assert.Equal(cancellation.Token, cancelled.CancellationToken);
        await HasAsync(acceptor, 2, "v2");
    }

    [Fact]
    public async Task An_acceptor_that_was_disposed_is_unavailable_and_nothing_was_sent()
    {
        var acceptor = await StartAsync();
        ((IDisposable)acceptor).Dispose();

        Assert.False((await FailAsync(acceptor.ReadAsync("a"))).MayHaveTakenEffect);
    }

    [Fact]
    public async Task A_minority_down_at_the_start_is_verified_when_it_comes_back()
    {
        await StartThreeAsync();
        await Admin.Server.KillAsync();

        var cluster = await OpenAsync();
        var down = await Task.WhenAll(Enumerable.Range(0, 3).Select(slot => StatusAsync(cluster, slot)));
        await Admin.Server.RestartAsync();

        Assert.Contains(cluster.Warnings, warning => warning.Contains("Replica 0", StringComparison.Ordinal));
        Assert.Equal([false, true, true], down.Select(slot => slot.Serves));
        await HasAsync(cluster.Slots[0].Acceptor, 1, "old");
    }

    private async Task<IAcceptor> StartAsync(bool patient = false) =>
        (await StartOneAsync(patient ? null : Brisk)).Slots[0].Acceptor;

    /// <summary>Returns an acceptor with one connection. It has only read, so it raises no mark over that.</summary>
    private async Task<IAcceptor> StartQuietAsync(bool patient = false)
    {
        await CreateDatabaseAsync();
        await Replicas.InitializeAsync(Owner);
        await AcceptAsync(await Scope.OpenAsync(Owner), 1, "v1", 0);
        var acceptor = (await OpenAsync(patient ? null : Brisk)).Slots[0].Acceptor;
        await HasAsync(acceptor, 1, "v1");
        return acceptor;
    }

    /// <summary>Waits until the database has the write of ballot 2, past the proxy.</summary>
    private async Task AppliedAsync()
    {
        var direct = (await Scope.OpenAsync(Owner)).Slots[0].Acceptor;
        await Eventually.ReachedAsync(
            () => AskAsync(direct, ReadCall("a")), seen => ((AcceptorReply.Report)seen).AcceptedBallot == B(2));
    }
}

[Trait("Category", "Slow")]
public sealed class OutageOnPostgres(PostgresServers servers) : OutageSuite(servers), IClassFixture<PostgresServers>;

[Trait("Category", "Slow")]
public sealed class OutageOnMariaDb(MariaDbServers servers) : OutageSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class OutageOnMySql(MySqlServers84 servers) : OutageSuite(servers), IClassFixture<MySqlServers84>;

[Trait("Category", "Slow")]
public sealed class OutageOnMariaDbWithOldestDriver(MariaDbServersWithOldestDriver servers)
    : OutageSuite(servers), IClassFixture<MariaDbServersWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class OutageOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : OutageSuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
