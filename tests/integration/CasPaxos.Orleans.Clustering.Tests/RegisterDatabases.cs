using System.Net;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;

// The tests kill servers and measure time, so they run one at a time.
[assembly: Xunit.v3.Parallelization(Mode = Xunit.Sdk.ParallelMode.None)]

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>Three servers for the tests that do not harm them.</summary>
public class RegisterDatabases : IAsyncLifetime
{
    private PostgresTestCluster? _postgres;

    public PostgresTestCluster Postgres => _postgres!;

    public virtual async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _postgres = await StartAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_postgres is not null)
        {
            await _postgres.DisposeAsync();
        }
    }

    public static Task<PostgresTestCluster> StartAsync() =>
        PostgresTestCluster.StartAsync(server: new PostgresServerOptions { InMemory = true });

    /// <summary>
    /// Starts three silos with their membership in registers. They soon notice if one of them is dead.
    /// </summary>
    public static Task<SiloProcessCluster> StartSilosAsync(PostgresTestCluster postgres) =>
        SiloProcessCluster.StartAsync(postgres, new SiloProcessClusterOptions
        {
            MembershipInRegisters = true,
            Settings = new Dictionary<string, string>
            {
                ["Silo:ProbeTimeout"] = "00:00:04",
                ["Silo:MissedProbesMax"] = "2",
            },
        });

    public static void Need() => Skip.For(PostgresBinaries.SkipReason);
}

/// <summary>Three servers. The first one is killed before the tests begin.</summary>
public sealed class DegradedDatabases : RegisterDatabases
{
    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        if (PostgresBinaries.SkipReason is null)
        {
            await Postgres.Servers[0].KillAsync();
        }
    }
}

/// <summary>Tests on the shared servers. Each has its own cluster.</summary>
[CollectionDefinition(Name)]
public sealed class DatabasesCollection : ICollectionFixture<RegisterDatabases>
{
    public const string Name = "databases";
}

/// <summary>Makes what the tests of the membership need.</summary>
internal static class Make
{
    private static int _generation = 1;

    /// <summary>For options with connection strings, which need no services.</summary>
    public static IServiceProvider NoServices { get; } = new ServiceCollection().BuildServiceProvider();

    public static string Name() => $"cluster/{Guid.NewGuid():n}";

    public static T Databases<T>(T options, IEnumerable<string> connectionStrings)
        where T : DirectRegisterOptions
    {
        foreach (var connectionString in connectionStrings)
        {
            options.ConnectionStrings.Add(connectionString);
        }

        return options;
    }

    /// <summary>Makes the membership table of a cluster, as another silo has it.</summary>
    public static HostedTable Table(
        PostgresTestCluster postgres,
        string cluster,
        string service = "a service",
        Func<IAcceptor, IAcceptor>? wrap = null,
        TimeSpan? timeout = null)
    {
        var options = new CasPaxosClusteringOptions();
        options.Timeout = timeout ?? TimeSpan.FromMinutes(1);
        var host = WrappedRegisters.HostOf(Databases(options, postgres.ConnectionStrings), wrap, NoServices);
        return new HostedTable(host, new ClusterOptions { ServiceId = service, ClusterId = cluster }, options.Timeout);
    }

    /// <summary>Makes the entry of a new silo.</summary>
    public static MembershipEntry Silo(SiloStatus status = SiloStatus.Joining, TimeSpan age = default)
    {
        var began = DateTime.UtcNow - age;
        var generation = Interlocked.Increment(ref _generation);
        return new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Parse("10.1.2.3"), 11_111, generation),
            Status = status,
            ProxyPort = 30_000,
            HostName = "host.example",
            SiloName = $"silo {generation}",
            RoleName = "role",
            UpdateZone = 3,
            FaultZone = 4,
            StartTime = began,
            IAmAliveTime = began,
            SuspectTimes = [],
        };
    }
}

/// <summary>A membership table that owns its host.</summary>
internal sealed class HostedTable(RegisterHost host, ClusterOptions cluster, TimeSpan timeout)
    : CasPaxosMembershipTable(host.Registers, cluster, timeout, NullLogger.Instance), IAsyncDisposable
{
    public ValueTask DisposeAsync()
    {
        host.Dispose();
        return ValueTask.CompletedTask;
    }
}
