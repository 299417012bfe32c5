using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Slots;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Validation;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Reads a running cluster for a rehearsal, as an export does. It does not join the cluster.</summary>
internal sealed class ClusterScan(
    IServiceProvider services, RehearsalOptions options, Func<RehearsedSource, RegisterCheck> checkOf)
{
    /// <summary>Each log needs round trips of its own.</summary>
    private const int RegistersAtOnce = 8;

    private readonly Pace _pace =
        new(TimeProvider.System, options.Rate ?? Backup.RateDefault) { HasDefaultRate = options.Rate is null };

    /// <summary>Several providers may name the same databases.</summary>
    private readonly HashSet<Guid> _clusters = [];

    /// <summary>The cluster of each provider that has databases of its own.</summary>
    private readonly Dictionary<string, Guid> _homes = [];

    private Guid? _service;

    /// <returns>What it has read, for people.</returns>
    public async Task<string> RunAsync(CancellationToken stop)
    {
        try
        {
            await (options.Cluster is { } given ? ScanAsync(given, id: null, stop) : ScanProvidersAsync(stop));
            return $"the running cluster {string.Join(" and ", _clusters)}".TrimEnd();
        }
        catch (Exception failure) when (failure is ClusterException or RegisterException or RegisterGrainException)
        {
            throw new IOException($"The cluster cannot be read. {failure.Message}", failure);
        }
    }

    /// <summary>Names the databases of a provider. It may contain passwords, and is never shown.</summary>
    private static string PlaceOf(DirectRegisterOptions provider) =>
        string.Join('\n', [.. provider.ConnectionStrings, .. provider.ConnectionNames, .. provider.ServiceKeys]);

    private static RegisterClient ClientOf(OpenedCluster cluster) => new(
        cluster.Configuration,
        stripes: 1,
        (members, _) => [.. cluster.Open(members).Select(static slot => slot?.Acceptor)],
        static _ => 0);

    /// <summary>Reads the service too if no provider uses it any more, since it may still have their data.</summary>
    private async Task ScanProvidersAsync(CancellationToken stop)
    {
        var own = services.GetServices<OptionsCheck>()
            .Where(static one => one.Type.Name is not ("CasPaxosClusteringOptions" or "CasPaxosGrainDirectoryOptions"))
            .Select(check => check.Read(services))
            .OfType<DirectRegisterOptions>().Where(static one => one.HasDatabases).DistinctBy(PlaceOf).ToList();
        var opened = new List<OpenedCluster>();
        try
        {
            foreach (var provider in own)
            {
                opened.Add(await OpenAsync(provider.ToHostOptions("rehearsal"), stop));
                _homes[PlaceOf(provider)] = opened[^1].Configuration.ClusterId;
            }

            var slots = services.GetRequiredService<IOptions<CasPaxosOptions>>().Value.Slots;
            if (services.GetService<IHostApplicationLifetime>()?.ApplicationStarted.IsCancellationRequested == true
                && services.GetService<IRegisterClient>() is { } running)
            {
                // A silo that runs knows the way, also to a development cluster, which no other process can reach.
                _service = (running as SiloRegisters)?.Configuration.ClusterId;
                await ScanAsync(running, _service, stop);
            }
            else if ((slots.Count > 0 && !slots.Any(static slot => slot.IsInGrainStorage)) || own is []
                || AddedProvider.ListIn(services).Exists(static provider => !provider.Options.HasDatabases))
            {
                opened.Insert(0, await OpenAsync(DescribeService(), stop));
                _service = opened[0].Configuration.ClusterId;
            }

            foreach (var cluster in opened)
            {
                await ScanAsync(ClientOf(cluster), cluster.Configuration.ClusterId, stop);
            }
        }
        finally
        {
            opened.ForEach(static cluster => cluster.Dispose());
        }
    }

    private RegisterHostOptions DescribeService()
    {
        var silo = services.GetRequiredService<IOptions<CasPaxosOptions>>().Value;
        if (silo.Slots.Count == 0 || silo.Slots.Any(static slot => slot.IsInGrainStorage))
        {
            throw new ArgumentException(
                "The settings name no cluster whose replicas are all on nodes or in databases. Give this build the " +
                "settings of a silo, or name a backup.");
        }

        var postgres = new PostgresAcceptorOptions
        {
            AllowSharedServer = silo.AllowSharedServer,
            ConfigureDataSource = silo.ConfigureDataSource,
        };
        return new("service", _ => [.. silo.Slots.Select((slot, number) => FindNode(slot.Node, number)
            ?? SlotStoreFactory.Find(services, slot, number, postgres, silo.AcceptorTimeout))])
        {
            ClusterId = silo.ClusterId,
            AllowSharedServer = silo.AllowSharedServer,
        };
    }

    /// <summary>The settings may be those of a node. Its files belong to the silo that runs there.</summary>
    private ISlotStore? FindNode(string? address, int slot) =>
        address is null ? null : services.GetService<IInitStores>()?.Connect(address, slot);

    private async Task<OpenedCluster> OpenAsync(RegisterHostOptions host, CancellationToken stop) =>
        await ClusterSlots.OpenAsync(
            host.FindStores(services),
            (given, address, slot) =>
                SlotAddresses.IsNode(address) ? FindNode(address, slot) : services.FindStore(given, address, slot),
            host.AllowSharedServer,
            stop,
            host.ClusterId);

    /// <param name="registers">A cluster.</param>
    /// <param name="id">Its id; null if every provider counts as using it.</param>
    /// <param name="stop">Stops the work.</param>
    private async Task ScanAsync(IRegisterClient registers, Guid? id, CancellationToken stop)
    {
        if (id is { } known && !_clusters.Add(known))
        {
            return;
        }

        var client = (registers as SiloRegisters)?.Client ?? registers as RegisterClient;
        var keys = client is null ? null : (await DeclaredKeys.In(client).ReadAsync(stop)).Value;
        _pace.ShareDisksOf(client);
        var check = checkOf(new(keys)
        {
            IsUsedBy = provider => id is null
                || id == (provider is { HasDatabases: true } ? _homes[PlaceOf(provider)] : _service ?? id),
        });
        await ScanAsync(registers, check, stop);
    }

    /// <summary>Lists all keys, because a wrong build may look for its states under another prefix.</summary>
    private async Task ScanAsync(IRegisterClient registers, RegisterCheck check, CancellationToken stop)
    {
        var query = new ListQuery("") { Limit = _pace.PageSize, WithValues = true, KeepsPacked = true };
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = RegistersAtOnce, CancellationToken = stop };
        var page = await ListAsync(after: null);
        while (page is not null)
        {
            using var spool = new PartSpool(buckets: query.Limit);
            var next = page.Next is null ? Task.FromResult<RegisterPage?>(null) : ListAsync(page.Next);
            await Task.WhenAll(next, Parallel.ForEachAsync(
                Exporter.LinesOf(page), parallel, (line, token) => CheckAsync(registers, check, line, spool, token)));
            await _pace.AddAsync(
                page.Registers.Count, spool.Bytes + page.Registers.Sum(static one => (long)one.Value.Length), stop);
            page = await next;
        }

        async Task<RegisterPage?> ListAsync(RegisterKey? after) =>
            await _pace.RetryAsync(() => registers.ListAsync(query with { After = after }, stop), stop);
    }

    private async ValueTask CheckAsync(
        IRegisterClient registers, RegisterCheck check, ExportLine listed, PartSpool spool, CancellationToken stop)
    {
        if (RootListing.RootOf(listed) is null || !RegisterCheck.NeedsParts(listed.Key!))
        {
            await check.RunAsync(listed, spool, stop);
            return;
        }

        await foreach (var lines in new RootListing(registers, _pace, new(listed.Key!)).ReadAsync(listed, stop))
        {
            foreach (var line in lines)
            {
                if (line.Part is { } part)
                {
                    spool.Add(new RegisterKey(line.Key!), part);
                }
                else if (!line.IsOfPart)
                {
                    await check.RunAsync(line, spool, stop);
                }
            }
        }
    }
}
