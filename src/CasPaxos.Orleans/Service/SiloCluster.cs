using CasPaxos.Orleans.Direct;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Membership;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Changes the members of the cluster. Works on the changes that were begun at this silo, and on those that rest
/// because the process which worked on them has ended. Two silos that work on one change are harmless (rule 18).
/// </summary>
internal sealed partial class SiloCluster : IRegisterCluster, ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly SiloRegisters _registers;
    private readonly RegisterHost _stores;
    private readonly MembershipOptions _checks;
    private readonly ILogger _logger;
    private readonly BackgroundJob _job;
    private readonly CancellationTokenSource _end = new(); // Needs no disposal, because it has no timer.
    private readonly Lock _gate = new();
    private Task _work = Task.CompletedTask;
    private ChangeProgress? _seen;

    public SiloCluster(
        SiloRegisters registers,
        RegisterHost stores,
        StoreProbes probes,
        IOptions<CasPaxosOptions> options,
        ILogger<SiloCluster> logger)
    {
        (_registers, _stores, _logger) = (registers, stores, logger);
        _checks = new MembershipOptions
        {
            AskSilosAsync = probes.FindProblemAsync,
            FindNode = stores.FindNewMember,
            FindStore = (slot, incarnation) => stores.Find(slot, incarnation)?.Acceptor,
        };
        _job = new("member changes", options.Value.MemberChangeRest, ContinueRestingAsync)
        {
            Place = stores.Caretaker,
            LogFailure = failure => LogWaits(failure, failure.Message),
        };
    }

    private MembershipChanges Changes => new(_registers.Client, _checks);

    public async Task<ClusterMembers> ReadAsync(CancellationToken cancellationToken) =>
        ClusterMembers.Of(await Changes.ReadAsync(cancellationToken));

    public Task<ClusterMembers> PlanAsync(MemberChange change, CancellationToken cancellationToken) =>
        BeginAsync(change, onlyCheck: true, cancellationToken);

    public async Task<ClusterMembers> BeginAsync(MemberChange change, CancellationToken cancellationToken)
    {
        var begun = await BeginAsync(change, onlyCheck: false, cancellationToken);
        _ = Detached.Start(WorkAsync);
        return begun;
    }

    public async Task<ClusterMembers> ResumeAsync(CancellationToken cancellationToken)
    {
        var members = await ReadAsync(cancellationToken);
        _ = members.Change is null ? Task.CompletedTask : WorkAsync();
        return members;
    }

    public async Task<ClusterMembers> AbortAsync(string? by, string? reason, CancellationToken cancellationToken) =>
        ClusterMembers.Of(await Changes.Commands.AbortAsync(by, reason, cancellationToken));

    public async Task<ClusterMembers> ReaddressAsync(
        int slot, string address, string? by, CancellationToken cancellationToken)
    {
        using var moved = Find(address);
        return ClusterMembers.Of(await Changes.Commands.ReaddressAsync(slot, address, moved, by, cancellationToken));
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        JobRunner.Of(_stores.Services).Add(lifecycle, _job);
        lifecycle.Subscribe(
            nameof(SiloCluster), ServiceLifecycleStage.Active, static _ => Task.CompletedTask, StopAsync);
    }

    public void Dispose() => _end.Cancel();

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await _end.CancelAsync();
        await _work.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<ClusterMembers> BeginAsync(
        MemberChange change, bool onlyCheck, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        using var joining = change.Added is null ? null : Find(change.Added);
        return ClusterMembers.Of(await Changes.Commands.BeginAsync(change, joining, onlyCheck, cancellationToken));
    }

    private NewMember Find(string address) => _stores.FindNewMember(address) ?? throw new MemberRefusedException(
        $"This silo cannot reach '{address}'. Use the address of a node, such as http://db3:7070, or of a database, " +
        "such as db3:5432/registers. A silo uses the login of the databases in its options. A replica in grain " +
        "storage must be in the options itself.");

    /// <summary>Continues a change if nobody has done anything for it since the last look.</summary>
    private async Task ContinueRestingAsync(CancellationToken cancellationToken)
    {
        // The register decides. The process that has begun a change may have died before it told any slot.
        var before = _seen;
        _seen = (await Changes.ReadAsync(cancellationToken)).Change;
        if (_seen is not null && _seen == before)
        {
            LogContinued(_seen.Id, _seen.By);
            await WorkAsync();
        }
    }

    /// <summary>Works on the change under way, once at a time. Does not throw.</summary>
    private Task WorkAsync()
    {
        lock (_gate)
        {
            // The work before may have seen the end of the last change already, and would miss a new one.
            var before = _work;
            return _work = Detached.Run(async () =>
            {
                await before;
                await FinishAsync();
            });
        }
    }

    private async Task FinishAsync()
    {
        try
        {
            var record = await Changes.FinishAsync(progress: null, _end.Token);
            LogFinished(record.Configuration.Epoch, record.Configuration.Slots);
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // Another silo continues the change.
        }
#pragma warning disable CA1031 // A silo tries again, whatever it was.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            LogWaits(failure, failure.Message);
        }
    }

    [LoggerMessage(
        2050, LogLevel.Information, "Change {Change} of the members, begun by {By}, has stalled. It is resumed.")]
    private partial void LogContinued(Guid change, string by);

    [LoggerMessage(
        2051,
        LogLevel.Information,
        "No change of the members is under way. The cluster has {Slots} replicas in epoch {Epoch}.")]
    private partial void LogFinished(long epoch, int slots);

    [LoggerMessage(2052, LogLevel.Warning, "The change of the members waits, and will be continued: {Reason}")]
    private partial void LogWaits(Exception failure, string reason);
}
