using System.Collections.Concurrent;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Rejoining;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Runs a <see cref="Rejoiner"/> for each cluster with databases whose caretaker this silo is: for its register
/// service, and for the providers that have connections of their own.
/// </summary>
internal sealed partial class RejoinJob(IServiceProvider services, ILogger<RejoinJob> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly ConcurrentDictionary<RegisterHost, Lazy<Rejoiner>> _rejoiners = [];

    /// <summary>True if a cluster has a replica that can rejoin.</summary>
    public static bool Covers(SlotView view) => view.Slots.Any(static slot => slot?.Store is IRejoinableStore);

    public void Participate(ISiloLifecycle lifecycle)
    {
        // The repair takes long, and must not delay the next rejoin.
        Add("rejoin", static (rejoiner, stop) => rejoiner.RunAsync(stop));
        Add("repair after a rejoin", static (rejoiner, stop) => rejoiner.RepairAsync(stop));

        void Add(string name, Func<Rejoiner, CancellationToken, Task> runAsync) => JobRunner.Of(services).Add(
            lifecycle,
            new(name, Rejoiner.Interval, stop => Task.WhenAll(FindHosts().Select(host => runAsync(Of(host), stop))))
            {
                Place = JobPlace.Caretaker(() => FindHosts().Any()),
            });
    }

    private IEnumerable<RegisterHost> FindHosts() => RollCallJob.FindOpenHosts(services)
        .Where(static host => Covers(host.View))
        .DistinctBy(static host => host.View.Configuration.ClusterId)
        .Where(static host => host.Caretaker.IsHere());

    /// <summary>Release 0.8 answers no question about a rejoin, and silence counts as consent (rule R1).</summary>
    private string? FindOlderSilo()
    {
        var manifests = services.GetRequiredService<IClusterManifestProvider>().Current.Silos;
        return services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Where(static member => member.Status == SiloStatus.Active)
            .FirstOrDefault(member => !manifests.TryGetValue(member.SiloAddress, out var manifest)
                || (ManifestLabel.Has(manifest, ManifestLabel.FiltersProperty)
                    && !ManifestLabel.Has(manifest, ManifestLabel.RejoinProperty)))?.Name;
    }

    private Rejoiner Of(RegisterHost host) => _rejoiners.GetOrAdd(host, _ => new(() => Create(host))).Value;

    private Rejoiner Create(RegisterHost host)
    {
        var rejoiner = new Rejoiner(host.Registers.Client, known => host.Use(known), host.FindNewMember)
        {
            FindOlderSilo = FindOlderSilo,
            OnFenced = LogFenced,
            OnRejoined = LogRejoined,
        };
        host.Closed.Register(rejoiner.Dispose);
        return rejoiner;
    }

    [LoggerMessage(
        2069,
        LogLevel.Warning,
        "The database of replica {Slot} was promoted or restored. It rejoins in epoch {Epoch}, and has no vote until " +
        "its rows are compared with the other replicas.")]
    private partial void LogFenced(int slot, long epoch);

    [LoggerMessage(2070, LogLevel.Information, "Replica {Slot} has rejoined. {Rows} of its rows were corrected.")]
    private partial void LogRejoined(int slot, long rows);
}
