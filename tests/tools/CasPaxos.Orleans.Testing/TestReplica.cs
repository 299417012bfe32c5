using CasPaxos.Testing;
using MySqlConnector;

namespace CasPaxos.Orleans.Testing;

/// <summary>What can happen to a replica.</summary>
public enum ReplicaHarm
{
    Killed,
    Paused,
    Cut,
}

/// <summary>A store that is, was or will be a member of a <see cref="SiloProcessCluster"/>.</summary>
public abstract class TestReplica
{
    /// <summary>The host and port at which silos and commands reach it.</summary>
    public required Uri Location { get; set; }

    /// <summary>The proxy at that location; null if it has none.</summary>
    public TcpProxy? Proxy { get; init; }

    /// <summary>Its database server; null for the file of a node.</summary>
    public ITestServer? Server { get; init; }

    /// <summary>Its address in the configuration of the cluster.</summary>
    public abstract string Address { get; }

    /// <summary>How settings and commands name it; null if only silos can reach it.</summary>
    public string? Seed => SeedAt(Location.Host, Location.Port);

    /// <summary>Returns its <see cref="Seed"/> for a further proxy before it.</summary>
    public abstract string? SeedAt(string host, int port);

    public virtual Task HurtAsync(ReplicaHarm harm) => harm switch
    {
        ReplicaHarm.Killed => Server!.IsRunning ? Server.KillAsync() : Task.CompletedTask,
        ReplicaHarm.Paused => Server!.PauseAsync(),
        _ => Task.Run(() => Proxy!.Mode = ProxyMode.BlackHole),
    };

    public virtual async Task HealAsync(ReplicaHarm harm)
    {
        if (harm == ReplicaHarm.Cut)
        {
            Proxy!.Mode = ProxyMode.Pass;
            Proxy.CutAll(); // These connections have lost data.
        }
        else
        {
            await (harm == ReplicaHarm.Killed ? Server!.RestartAsync() : Server!.ResumeAsync());
        }
    }

    /// <summary>Waits until everything that belongs to a member runs.</summary>
    public virtual Task WaitUntilReadyAsync() => Task.CompletedTask;

    /// <summary>Ends the process in an orderly way, if that matters to the cluster.</summary>
    public virtual Task StopAsync() => HurtAsync(ReplicaHarm.Killed);

    /// <summary>Starts a killed store again, without its data.</summary>
    public abstract Task WipeAsync();

    /// <summary>Returns the settings that make it a slot of a silo.</summary>
    internal abstract IEnumerable<(string Name, string Value)> SettingsAt(string slot);
}

/// <summary>The file of a silo. Without a network or a proxy, the silo is paused instead of cut off.</summary>
public sealed class NodeReplica(SiloProcess silo, SiloNetwork? network) : TestReplica
{
    public override string Address => Seed!;

    public SiloProcess Silo => silo;

    public override string SeedAt(string host, int port) => $"http://{host}:{port}";

    public override Task HurtAsync(ReplicaHarm harm) => harm switch
    {
        ReplicaHarm.Killed => silo.KillAsync(),
        ReplicaHarm.Cut when Proxy is not null => base.HurtAsync(harm),
        ReplicaHarm.Cut when network is not null => network.CutAsync(silo.Number),
        _ => Task.Run(silo.Pause),
    };

    public override async Task HealAsync(ReplicaHarm harm)
    {
        if (harm == ReplicaHarm.Cut && Proxy is not null)
        {
            await base.HealAsync(harm);
            return;
        }

        if (harm != ReplicaHarm.Killed)
        {
            var isCut = harm == ReplicaHarm.Cut && network is not null;
            await (isCut ? network!.JoinAsync(silo.Number) : Task.Run(silo.Resume));

            // Its late messages arrive. The other silos may have declared it dead, so it is then started again.
            await Task.Delay(1500);
            await silo.KillAsync();
        }

        await StartAsync();
    }

    /// <summary>Starts the silo, and waits until its node can be reached.</summary>
    public Task StartAsync()
    {
        silo.Start();
        return silo.WaitUntilListeningAsync(Location);
    }

    public override Task WaitUntilReadyAsync() => silo.WaitUntilReadyAsync();

    public override Task StopAsync() => silo.Id is null ? Task.CompletedTask : silo.StopAsync();

    public override Task WipeAsync()
    {
        Directory.Delete(silo.DataDirectory, recursive: true);
        return StartAsync();
    }

    internal override IEnumerable<(string, string)> SettingsAt(string slot) => [($"{slot}:Node", Address)];
}

/// <summary>A database of PostgreSQL, MariaDB or MySQL.</summary>
public sealed class DatabaseReplica(ReplicaServer server) : TestReplica
{
    public override string Address => server.AddressAt(Location.Host, Location.Port);

    public DatabaseProduct Product => server.Product;

    public override string SeedAt(string host, int port) => server.ConnectionStringAt(host, port);

    public override async Task WipeAsync()
    {
        await HurtAsync(ReplicaHarm.Cut);
        await server.Server.RestartAsync();
        await server.ClearAsync();
        await HealAsync(ReplicaHarm.Cut);
    }

    internal override IEnumerable<(string, string)> SettingsAt(string slot) => [($"{slot}:ConnectionString", Seed!)];
}

/// <summary>A grain storage on MariaDB. The silos' program must add one for each of its connection strings.</summary>
public sealed class StorageReplica(MariaDbServer server) : TestReplica
{
    internal const string Database = "slot";

    private readonly Guid _incarnation = Guid.NewGuid();

    public override string Address => $"grain storage {Name}";

    private string Name => $"mariadb{Location.Port}";

    public override string? SeedAt(string host, int port) => null;

    public override async Task WipeAsync()
    {
        await server.RestartAsync();
        await server.ExecuteAsync("DELETE FROM OrleansStorage", Database);
    }

    internal override IEnumerable<(string, string)> SettingsAt(string slot) =>
    [
        ($"{slot}:GrainStorage", Name),
        ($"{slot}:Incarnation", $"{_incarnation}"),
        ($"ConnectionStrings:{Name}", new MySqlConnectionStringBuilder(server.ConnectionString(Database))
        {
            Server = Location.Host,
            Port = (uint)Location.Port,
        }.ConnectionString),
    ];
}
