using System.Diagnostics.Metrics;
using CasPaxos.Orleans.Direct;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace CasPaxos.Orleans.Health;

/// <summary>
/// Measures the quorums of all clusters of registers that a silo uses. Every silo does so, because the one that was
/// chosen might have failed with its team. It asks nobody unless something collects the metrics.
/// </summary>
/// <param name="services">Resolved late, because the hosts of providers take part in the same lifecycle.</param>
internal sealed class TeamWatch(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Each look writes to every slot, so the look of a health check is used if it is this recent.</summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(15);

    private readonly TeamTelemetry _telemetry = TeamTelemetry.Of(HostEnvironment.Of(services));
    private volatile RegisterHost[] _hosts = [];
    private volatile MemberChangeProgress? _handOver;

    /// <summary>One host for each cluster.</summary>
    public IReadOnlyList<RegisterHost> Hosts => _hosts;

    /// <summary>What the hand-over under way has copied; null if there is none, or if that is not known.</summary>
    public long? Copied => _handOver is { } known && FindHandingOver() is not null ? known.Registers : null;

    public static void AddTo(IServiceCollection services)
    {
        JobRunner.AddTo(services);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, TeamWatch>());
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        _telemetry.Show(this);
        JobRunner.Of(services).Add(
            lifecycle, new("team metrics", Interval, LookAsync) { IsDue = () => _telemetry.IsCollected });
    }

    public void Dispose() => _telemetry.Show(null);

    private static bool IsStale(RegisterHost host) =>
        host.LatestLook is not { } look || look.Status.Epoch != host.View.Configuration.Epoch || look.Age >= Fresh;

    private RegisterHost? FindHandingOver() => Array.Find(_hosts, static host => host.View.Configuration.IsHandingOver);

    /// <summary>After a failure the progress stays, which an alert for a stalled hand-over looks for.</summary>
    private async Task LookAsync(CancellationToken stop)
    {
        // Providers often have the databases of the register service, and one failure must raise one alert.
        _hosts =
        [
            .. services.GetServices<RegisterHost>().Concat(services.GetService<ProviderHosts>()?.Hosts ?? [])
                .Where(static host => host.IsOpen).DistinctBy(static host => host.View.Configuration.ClusterId),
        ];
        await Task.WhenAll(_hosts.Where(IsStale).Select(host => host.Registers.LookAsync(stop)));

        // A command may do the copying, so only the configuration register knows the progress.
        _handOver = FindHandingOver() is { Registers.Client: var client }
            ? ClusterMembers.Of(await new MembershipChanges(client, new()).ReadAsync(stop)).Change
            : null;
    }
}

/// <summary>The metrics of teams, as one silo sees them.</summary>
internal sealed class TeamTelemetry
{
    private readonly HostInstrument<ObservableGauge<long>> _margin;
    private volatile TeamWatch? _watch;

    public TeamTelemetry(HostMeter meter)
    {
        _margin = meter.CreateObservableGauge(
            "caspaxos.team.margin",
            () => Observe(static team => team.Margin),
            "{slot}",
            "How many more replicas of a shard may fail, as this silo sees it; below 0 without a quorum. Tag: team.");
        meter.CreateObservableGauge(
            "caspaxos.team.serving",
            () => Observe(static team => team.Serving),
            "{slot}",
            "The replicas of a shard that serve, as this silo sees it. Tag: team.");
        meter.CreateObservableGauge(
            "caspaxos.team.missing",
            () => Observe(static team => team.Team.Slots.Count - team.Serving),
            "{slot}",
            "The replicas of a shard that do not serve, as this silo sees it. Tag: team.");
        meter.CreateObservableGauge(
            "caspaxos.database.attention",
            ObserveDatabases,
            description: "1 while a replica in a database does not serve or has a warning, otherwise 0. Tag: slot.");
        meter.CreateObservableGauge(
            "caspaxos.team.partitions",
            () => Observe(static team => team.Team.Partitions),
            "{partition}",
            "How many of the 4,096 partitions a shard has. Tag: team.");
        meter.CreateObservableGauge(
            "caspaxos.team.giving",
            () => Observe(static team => team.Team.Giving),
            "{partition}",
            "How many of its partitions a shard is giving to other shards. Tag: team.");
        meter.CreateObservableGauge(
            "caspaxos.team.taking",
            () => Observe(static team => team.Team.Taking),
            "{partition}",
            "How many further partitions a shard is taking. Tag: team.");
        meter.CreateObservableGauge(
            "caspaxos.team.leftovers",
            () => Observe(static team => team.Team.HasLeftovers ? 1 : 0),
            description: "1 until a shard has dropped the rows of partitions that it no longer has. Tag: team.");
        meter.CreateObservableGauge(
            "caspaxos.hand_over.copied",
            () => _watch?.Copied is { } copied
                ? [new Measurement<long>(copied)]
                : Array.Empty<Measurement<long>>(),
            "{register}",
            "Registers that the current rebalancing has copied, whichever process does the work.");
    }

    public bool IsCollected => _margin.Active.Enabled;

    public static TeamTelemetry Of(HostEnvironment host) => host.GetOrCreate(static meter => new TeamTelemetry(meter));

    public void Show(TeamWatch? watch) => _watch = watch;

    /// <summary>Only a provider's own cluster has the tag <c>host</c>.</summary>
    private static Measurement<long> Measure(long value, RegisterHost host, string tag, int number) =>
        host.Options.Name == ServiceHealth.ServiceName
            ? new(value, new KeyValuePair<string, object?>(tag, number))
            : new(value, new KeyValuePair<string, object?>(tag, number), new("host", host.Options.Name));

    private IEnumerable<Measurement<long>> Observe(Func<TeamHealth, long> figure) =>
        from host in _watch?.Hosts ?? []
        from team in host.LatestLook?.Teams ?? []
        select Measure(figure(team), host, "team", team.Team.Number);

    /// <summary>Nodes measure their stores themselves.</summary>
    private IEnumerable<Measurement<long>> ObserveDatabases() =>
        from host in _watch?.Hosts ?? []
        from slot in host.LatestLook?.Status.Slots ?? []
        where !host.View.Nodes.Contains(slot.Slot)
        select Measure(slot is { Serves: true, Warning: null } ? 0 : 1, host, "slot", slot.Slot);
}
