using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Storage;

/// <summary>Forgets grains in the registers of the service, and in those of providers with own databases.</summary>
#pragma warning disable CA1001 // The semaphore needs no disposal, because its wait handle is never used.
internal sealed class GrainForgetter(RegisterHost service, IOptions<ClusterOptions> cluster, IServiceProvider services)
#pragma warning restore CA1001
    : IGrainForgetter
{
    /// <summary>Further notices would push others out of their record before the silos have seen them.</summary>
    private readonly SemaphoreSlim _turns = new(UndoNotices.CountMax / 2);

    public async Task<ForgetResult> PreviewAsync(GrainId grain, CancellationToken cancellationToken = default) =>
        ResultOf(await (await PrepareAsync(grain, cancellationToken)).PreviewAsync(cancellationToken));

    public async Task<ForgetResult> ForgetAsync(GrainId grain, CancellationToken cancellationToken = default)
    {
        if (services.GetService<IGrainContextAccessor>()?.GrainContext?.GrainId == grain)
        {
            throw new InvalidOperationException(
                $"The grain {grain} cannot forget itself, because this waits for its deactivation. Call it from " +
                "another grain, or from outside of grains.");
        }

        var forget = await PrepareAsync(grain, cancellationToken);
        await _turns.WaitAsync(cancellationToken);
        try
        {
            return ResultOf(await forget.ApplyAsync(DeactivateAsync, cancellationToken));
        }
        finally
        {
            _turns.Release();
        }

        Task<DeactivatedSilos> DeactivateAsync() => UndoNotices.AskAsync(
            service.Registers.Client,
            new(Guid.NewGuid(), cluster.Value.ServiceId, $"{grain.Type}", $"{grain.Key}", Done: []),
            () => Task.FromResult(ListRunningSilos()),
            cancellationToken);
    }

    public async Task<IReadOnlyList<string>> PurgeAsync(
        IProgress<string>? progress = null, CancellationToken cancellationToken = default)
    {
        var remains = new List<string>();
        foreach (var host in await OpenHostsAsync(cancellationToken))
        {
            var registers = host.Registers.Client;
            var purge = new ClusterPurge(registers, new Pace(registers.Time), text => progress?.Report(text))
            {
                FindStore = (slot, incarnation) => host.Find(slot, incarnation)?.Acceptor,
            };

            // Not on the scheduler of a grain, which would run every step of every page.
            remains.AddRange(await Task.Run(() => purge.RunAsync(cancellationToken), cancellationToken));
        }

        return remains;
    }

    /// <summary>The marker of a move is no data of the grain.</summary>
    private static ForgetResult ResultOf(ForgetReport report) => new()
    {
        Deleted = [.. from one in report.Changes where one is { IsDue: true, Stored: not null } select one.What],
        Remains = report.Remains,
    };

    private List<string> ListRunningSilos() =>
    [
        .. from member in services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
           where member.Status.MayRunGrains()
           select member.SiloAddress.ToParsableString(),
    ];

    private async Task<Forget> PrepareAsync(GrainId grain, CancellationToken cancellationToken)
    {
        var keys = !grain.IsDefault
            ? new GrainKeys(cluster.Value.ServiceId, grain)
            : throw new ArgumentException("The id of the grain is empty. Take it from GetGrainId().", nameof(grain));
        return new Forget(
            [.. (await OpenHostsAsync(cancellationToken)).Select(host => new ForgetPlan(host.Registers, keys))],
            refusal => new InvalidOperationException($"The grain {grain} cannot be forgotten now. {refusal}"));
    }

    /// <summary>Returns one host for each cluster. Memberships and directories have no data of grains.</summary>
    private async Task<List<RegisterHost>> OpenHostsAsync(CancellationToken cancellationToken)
    {
        var hosts = (services.GetService<ProviderHosts>()?.Hosts ?? [])
            .Where(static host => !ReservedKeys.OfProcesses.Any(
                prefix => host.Options.ErasePrefix.StartsWith(prefix, StringComparison.Ordinal)))
            .Prepend(service).ToList();
        foreach (var host in hosts.Where(static host => !host.IsOpen))
        {
            await host.Registers.ListAsync(new ListQuery(ReservedKeys.Grains) { Limit = 1 }, cancellationToken);
        }

        return [.. hosts.DistinctBy(static host => host.View.Configuration.ClusterId)];
    }
}
