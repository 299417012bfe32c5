using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// Deactivates the grains of this silo that are undone or forgotten, so that their next calls read what is stored.
/// It also tells the commands for this which kinds of keys, and which states, the grain classes have.
/// </summary>
internal sealed partial class UndoWatch : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly DeactivationReason Reason =
        new(DeactivationReasonCode.ApplicationRequested, "The grain's data is restored from a backup, or deleted.");

    /// <summary>Longer than the command waits, so that it warns of a grain that hangs.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly SiloRegisters _registers;
    private readonly IServiceProvider _services;
    private readonly ILogger _logger;
    private readonly string _silo;
    private readonly string _service;
    private readonly TimeSpan _interval;
    private readonly HashSet<Guid> _done = [];
    private bool _hasDeclared;

    public UndoWatch(
        SiloRegisters registers,
        IServiceProvider services,
        ILocalSiloDetails silo,
        IOptions<ClusterOptions> cluster,
        IOptions<CasPaxosOptions> options,
        ILogger<UndoWatch> logger)
    {
        (_registers, _services, _logger) = (registers, services, logger);
        (_silo, _service) = (silo.SiloAddress.ToParsableString(), cluster.Value.ServiceId);
        _interval = options.Value.UndoInterval;
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        JobRunner.Of(_services).Add(lifecycle, new("undo notices", _interval, LookAsync) { StartsAtOnce = true });
        lifecycle.Subscribe(nameof(UndoWatch), ServiceLifecycleStage.Active, static _ => Task.CompletedTask, StopAsync);
    }

    /// <summary>A silo that stops right after its start may have stored data all the same.</summary>
    private async Task StopAsync(CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(TimeSpan.FromSeconds(2));
        await (_interval > TimeSpan.Zero ? DeclareAsync(limit.Token) : Task.CompletedTask)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task LookAsync(CancellationToken stop)
    {
        var record = UndoNotices.In(_registers.Client);
        var notices = (await record.ReadAsync(stop)).Value?.Notices ?? [];
        _done.IntersectWith(notices.Select(static notice => notice.Id));
        foreach (var notice in notices.Where(notice => notice.Service == _service && !_done.Contains(notice.Id)))
        {
            await DeactivateAsync(notice, stop);
            _done.Add(notice.Id); // Only now, so that a failed attempt is repeated and not confirmed.
        }

        if (notices.Any(IsUnconfirmed))
        {
            await record.UpdateAsync(found => found is null ? null : new([.. found.Notices.Select(Confirm)]), stop);
        }

        await DeclareAsync(stop);
    }

    private async Task DeclareAsync(CancellationToken stop)
    {
        if (!_hasDeclared)
        {
            await DeclaredKeys.AddAsync(_registers.Client, ListKeys(), stop);
            await DeclaredStates.SetAsync(_registers.Client, ListStates(), stop);
            _hasDeclared = true;
        }
    }

    private List<DeclaredKey> ListKeys()
    {
        var resolver = _services.GetRequiredService<GrainTypeResolver>();
        return
        [
            .. _services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
                .SelectMany(one => DeclaredKeys.Of(_service, resolver.GetGrainType(one), one)),
        ];
    }

    private List<DeclaredType> ListStates()
    {
        var resolver = _services.GetRequiredService<GrainTypeResolver>();
        var storages = AddedProvider.ListIn(_services).Where(static one => one.Options is CasPaxosGrainStorageOptions)
            .ToLookup(static one => one.Name, static one => ((CasPaxosGrainStorageOptions)one.Options).KeyPrefix);
        return
        [
            .. from grain in _services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
               where !ExemptStates.IsOfOrleans(grain.Assembly) // Nobody could rename the states of these.
               let states =
                   from state in DeclaredState.ListOf(grain)
                   where state.Kind != StateKind.Journal
                   from prefix in storages[state.Storage]
                   select $"{prefix}/{state.Name}"
               select new DeclaredType(_service, DeclaredKeys.NameOf(resolver.GetGrainType(grain)), [.. states]),
        ];
    }

    private bool IsUnconfirmed(UndoNotice notice) => _done.Contains(notice.Id) && !notice.Done.Contains(_silo);

    /// <summary>A notice that stays would otherwise grow with each restart of a silo.</summary>
    private UndoNotice Confirm(UndoNotice notice) => IsUnconfirmed(notice)
        ? notice with { Done = [.. notice.Done.TakeLast(UndoNotices.SilosMax - 1), _silo] }
        : notice;

    /// <summary>Waits for the end, because a grain may still write while it deactivates.</summary>
    private async Task DeactivateAsync(UndoNotice notice, CancellationToken stop)
    {
        // A key need not be UTF-8, so it is compared as the text that the notice has.
        var type = GrainType.Create(notice.Type);

        // The name of a journal does not show at which slash its type ends.
        var mayBeLongerType = notice.Key?.Contains('/', StringComparison.Ordinal) == true;
        var grains = _services.GetRequiredService<LocalActivations>().All
            .Where(one => notice.Only is { } hashes ? hashes.Contains(Deactivation.HashOf(one.GrainId))
                : one.GrainId.Type == type
                ? notice.Key is null || $"{one.GrainId.Key}" == notice.Key
                : mayBeLongerType && $"{one.GrainId}" == $"{notice.Type}/{notice.Key}").ToList();
        grains.ForEach(static one => one.Deactivate(Reason));
        if (grains.Count > 0)
        {
            LogDeactivated(grains.Count, notice.Type);
        }

        await Task.WhenAll(grains.Select(static one => one.Deactivated)).WaitAsync(Patience, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [LoggerMessage(
        2789, LogLevel.Information, "For an undo or a deletion, {Count} grains of the type {Type} are deactivated.")]
    private partial void LogDeactivated(int count, string type);
}
