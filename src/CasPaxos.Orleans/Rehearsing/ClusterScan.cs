using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Slots;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Reads a running cluster for a rehearsal, as an export does. It does not join the cluster.</summary>
internal sealed class ClusterScan(IServiceProvider services, RehearsalOptions options, RegisterCheck check)
{
    /// <summary>Each log needs round trips of its own.</summary>
    private const int RegistersAtOnce = 8;

    private readonly Pace _pace = new(TimeProvider.System, options.Rate ?? Backup.RateDefault);

    /// <summary>Several providers may name the same databases.</summary>
    private readonly HashSet<Guid> _clusters = [];

    /// <returns>What it has read, for people.</returns>
    public async Task<string> RunAsync(IReadOnlyList<AddedProvider> providers, CancellationToken stop)
    {
        try
        {
            await (options.Cluster is { } given ? ScanAsync(given, stop) : ScanProvidersAsync(providers, stop));
            return $"the running cluster {string.Join(" and ", _clusters)}".TrimEnd();
        }
        catch (Exception failure) when (failure is ClusterException or RegisterException or RegisterGrainException)
        {
            throw new IOException($"The cluster cannot be read. {failure.Message}", failure);
        }
    }

    private async Task ScanProvidersAsync(IReadOnlyList<AddedProvider> providers, CancellationToken stop)
    {
        if (providers.Any(static provider => !provider.Options.HasDatabases))
        {
            // A silo that runs knows the way, also to a development cluster, which no other process can reach.
            await (services.GetService<IHostApplicationLifetime>()?.ApplicationStarted.IsCancellationRequested == true
                ? ScanAsync(services.GetRequiredService<IRegisterClient>(), stop)
                : OpenAndScanAsync(DescribeService(), stop));
        }

        foreach (var provider in providers.Where(static provider => provider.Options.HasDatabases))
        {
            await OpenAndScanAsync(provider.Options.ToHostOptions(provider.Name), stop);
        }
    }

    private RegisterHostOptions DescribeService()
    {
        var silo = services.GetRequiredService<IOptions<CasPaxosOptions>>().Value;
        if (silo.Slots.Count == 0 || silo.Slots.Any(static slot => slot.IsInGrainStorage))
        {
            throw new ArgumentException(
                "The settings name no cluster whose slots are all on nodes or in PostgreSQL. Give this build the " +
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

    private async Task OpenAndScanAsync(RegisterHostOptions host, CancellationToken stop)
    {
        using var cluster = await ClusterSlots.OpenAsync(
            host.FindStores(services),
            (given, address, slot) =>
                SlotAddresses.IsNode(address) ? FindNode(address, slot) : services.FindStore(given, address, slot),
            host.AllowSharedServer,
            stop,
            host.ClusterId);
        if (_clusters.Add(cluster.Configuration.ClusterId))
        {
            var registers = new RegisterClient(
                cluster.Configuration,
                shards: 1,
                (members, _) => [.. cluster.Open(members).Select(static slot => slot?.Acceptor)],
                static _ => 0);
            await ScanAsync(registers, stop);
        }
    }

    /// <summary>Lists all keys, because a wrong build may look for its states under another prefix.</summary>
    private async Task ScanAsync(IRegisterClient registers, CancellationToken stop)
    {
        var query = new ListQuery("") { Limit = _pace.PageSize, WithValues = true, KeepsPacked = true };
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = RegistersAtOnce, CancellationToken = stop };
        var page = await ListAsync(after: null);
        while (page is not null)
        {
            using var spool = new PartSpool(buckets: query.Limit);
            var next = page.Next is null ? Task.FromResult<RegisterPage?>(null) : ListAsync(page.Next);
            await Task.WhenAll(next, Parallel.ForEachAsync(
                Exporter.LinesOf(page), parallel, (line, token) => CheckAsync(registers, line, spool, token)));
            await _pace.AddAsync(
                page.Registers.Count, spool.Bytes + page.Registers.Sum(static one => (long)one.Value.Length), stop);
            page = await next;
        }

        async Task<RegisterPage?> ListAsync(RegisterKey? after) =>
            await _pace.RetryAsync(() => registers.ListAsync(query with { After = after }, stop), stop);
    }

    private async ValueTask CheckAsync(
        IRegisterClient registers, ExportLine listed, PartSpool spool, CancellationToken stop)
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
