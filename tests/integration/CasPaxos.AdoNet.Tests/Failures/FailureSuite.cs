using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Postgres;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using CasPaxos.Testing.Databases;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>
/// The base of the failures that every database store must survive. Each suite in this folder runs on PostgreSQL,
/// MariaDB and MySQL. Where a product differs, the test says why.
/// </summary>
public abstract class FailureSuite(FailingServers servers) : IAsyncLifetime
{
    /// <summary>For the tests that wait for a timeout.</summary>
    protected static readonly PostgresAcceptorOptions Brisk = new()
    {
        StatementTimeout = TimeSpan.FromSeconds(5),
        ConnectTimeout = TimeSpan.FromSeconds(5),
        AnswerGrace = TimeSpan.FromSeconds(4),
        LateAnswerMax = TimeSpan.Zero,
        ConnectionsMax = 2,
    };

    /// <summary>The limits above, and the time that a busy machine needs in addition.</summary>
    private static readonly TimeSpan Bound = TimeSpan.FromSeconds(20);

    protected TestScope Scope { get; } = new();

    /// <summary>The server of the first replica, which is the one that fails.</summary>
    protected DatabaseAdmin Admin { get; private set; } = null!;

    /// <summary>The name of the first replica's database.</summary>
    protected string Database { get; } = NewName();

    /// <summary>The superuser's connection string for that database.</summary>
    protected string Owner => WithDriver(Admin.ConnectionString(Database));

    /// <summary>The server of the second and the third replica.</summary>
    protected DatabaseAdmin Others { get; private set; } = null!;

    /// <summary>The ways to the three replicas. Each can be cut by itself.</summary>
    protected List<TcpProxy> Ways { get; } = [];

    /// <summary>The connection strings that lead through them.</summary>
    protected List<string> Databases { get; } = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Scope.DisposeAsync();
    }

    protected static string NewName() => $"t{Guid.NewGuid():n}"[..20];

    private protected static Task<SlotStatus> StatusAsync(OpenedCluster cluster, int slot = 0) =>
        cluster.Slots[slot].StatusAsync(default);

    private protected static Task<SlotStatus> ProblemAsync(OpenedCluster cluster, string text) =>
        Eventually.ReachedAsync(() => StatusAsync(cluster), status => status.Problem?.Contains(text) == true);

    /// <summary>Requires that a call fails, and in the timing campaign that it fails in time.</summary>
    protected static async Task<AcceptorUnavailableException> FailAsync(Task call)
    {
        var watch = Stopwatch.StartNew();
        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => call);
        Timing.RequireBelow(watch.Elapsed, Bound, $"The failure '{failure.Message}'");
        return failure;
    }

    /// <summary>Sends a request until the replica answers.</summary>
    protected static async Task<AcceptorReply> AskAsync(IAcceptor acceptor, AcceptorCall call) =>
        (AcceptorReply)await Eventually.ReachedAsync(() => TryAsync(acceptor, call), seen => seen is AcceptorReply);

    /// <summary>Sends a read until the replica refuses it for a reason.</summary>
    /// <param name="acceptor">The replica.</param>
    /// <param name="reason">A part of the message.</param>
    /// <param name="mayServe">False if the replica must not answer before that either.</param>
    protected static async Task<AcceptorUnavailableException> RefusedAsync(
        IAcceptor acceptor, string reason, bool mayServe = false) =>
        (AcceptorUnavailableException)await Eventually.ReachedAsync(() => TryAsync(acceptor, ReadCall("a")), seen =>
        {
            Assert.True(mayServe || seen is not AcceptorReply, $"The replica has answered: {seen}");
            return (seen as Exception)?.Message.Contains(reason, StringComparison.Ordinal) == true;
        });

    private protected static async Task AcceptAsync(
        OpenedCluster cluster, long counter, string value, params int[] slots)
    {
        foreach (var slot in slots)
        {
            var reply = await AskAsync(cluster.Slots[slot].Acceptor, AcceptCall("a", B(counter), value));
            AssertEqual(new AcceptorReply.Accepted(B(counter)), reply);
        }
    }

    protected static async Task HasAsync(IAcceptor acceptor, long counter, string value) =>
        AssertEqual(new AcceptorReply.Report(B(counter), Bytes(value)), await AskAsync(acceptor, ReadCall("a")));

    /// <summary>Runs steps while a fault is switched on. The next test gets the server without it.</summary>
    protected static async Task WhileAsync(Func<bool, Task> switchAsync, Func<Task> stepsAsync)
    {
        await switchAsync(true);
        try
        {
            await stepsAsync();
        }
        finally
        {
            await switchAsync(false);
        }
    }

    protected Task<DatabaseAdmin> ServerAsync(int index) => servers.GetAsync(index);

    protected string WithDriver(string text) => OldestDrivers.With(servers.Driver, text);

    /// <summary>Creates the first replica's database.</summary>
    protected async Task CreateDatabaseAsync()
    {
        Admin = await servers.GetAsync(0);
        await Admin.QueryAsync($"CREATE DATABASE {Database}");
        AddWay(Admin, Database);
    }

    /// <summary>Makes a cluster of one replica, which has accepted "v1" under ballot 1.</summary>
    private protected async Task<OpenedCluster> StartOneAsync(PostgresAcceptorOptions? limits = null)
    {
        await CreateDatabaseAsync();
        await Replicas.InitializeAsync([.. Databases]);
        var cluster = await OpenAsync(limits);
        await AcceptAsync(cluster, 1, "v1", 0);
        return cluster;
    }

    /// <summary>Makes a cluster of three replicas, which have accepted "old" under ballot 1.</summary>
    /// <param name="settings">Text to add to each connection string.</param>
    private protected async Task<OpenedCluster> StartThreeAsync(string settings = "")
    {
        await CreateDatabaseAsync();
        Others = await servers.GetAsync(1);
        foreach (var name in (string[])[$"{Database}_1", $"{Database}_2"])
        {
            await Others.QueryAsync($"CREATE DATABASE {name}");
            AddWay(Others, name);
        }

        Enumerable.Range(0, 3).ToList().ForEach(slot => Databases[slot] += settings);
        await Replicas.InitializeAsync([.. Databases]);
        var cluster = await OpenAsync();
        await AcceptAsync(cluster, 1, "old", 0, 1, 2);
        return cluster;
    }

    /// <summary>Opens the cluster as another process would. Processes on PostgreSQL differ by their limits.</summary>
    private protected Task<OpenedCluster> OpenAsync(PostgresAcceptorOptions? limits = null)
    {
        limits ??= Replicas.Limits;
        var own = limits with { AnswerGrace = limits.AnswerGrace + TimeSpan.FromTicks(Random.Shared.Next(1_000_000)) };
        return Scope.OpenAsync(Replicas.StoresOf(own, [.. Databases]));
    }

    /// <summary>Waits until a replica has heard of a mark that follows all changes of the first one.</summary>
    private protected async Task HeardAsync(OpenedCluster cluster, int at)
    {
        var before = await MarksAsync();
        var (first, witness) = (cluster.Slots[0], cluster.Members.Servers.Witnesses[cluster.Slots[at].Incarnation]);
        await AskAsync(first.Acceptor, PrepareCall($"{Guid.NewGuid()}", B(1))); // This raises the mark.
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                var heard = await witness.HearAsync(first.Incarnation, mark: null, default);
                return Openings.FindForgotten(before, heard) is not null;
            }
            catch (AcceptorUnavailableException)
            {
                return false; // A test has cut its connection.
            }
        });
    }

    /// <summary>Reads the marks of the first replica from its database.</summary>
    private protected async Task<IReadOnlyList<OpeningMark>> MarksAsync() =>
        (await Replicas.StoresOf(Owner)[0].ProbeAsync(default)).Opening!.Marks;

    /// <summary>Returns the reply, or the failure.</summary>
    private static async Task<object> TryAsync(IAcceptor acceptor, AcceptorCall call)
    {
        try
        {
            return await acceptor.AskAsync(call);
        }
        catch (AcceptorUnavailableException failure)
        {
            return failure;
        }
    }

    private void AddWay(DatabaseAdmin server, string database)
    {
        Ways.Add(Scope.AddServer(new TcpProxy(server.Port)));
        Databases.Add(WithDriver($"{server.ConnectionString(database)};Port={Ways[^1].Port}"));
    }
}
