using System.Diagnostics;
using CasPaxos.Orleans.Direct.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Orleans.Providers;
using Orleans.Serialization.Configuration;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// T11: before a silo says that it stops, all silos drain the guarded grains whose directory entries it has.
/// </summary>
/// <remarks>
/// Orleans' own directory loses these entries at once, and deactivates their grains. A drain would then come too late,
/// because the next message of a transaction could make a second activation, which lacks the lock.
/// </remarks>
internal sealed partial class StopDrain(
    IServiceProvider services, TransactionGuard guard, GuardedGrains grains, ILogger<StopDrain> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>It is short, because a transaction may need a grain that is drained already, and waits.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(1);

    /// <summary>So long a drained grain takes no calls, if the news of the stop does not come.</summary>
    private static readonly TimeSpan StayMax = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(20);

    private ISiloStatusOracle Membership => services.GetRequiredService<ISiloStatusOracle>();

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<StopDrain>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(Find);
        services.AddKeyedSingleton<IControllable>(
            DrainBeforeStop.Name, static (provider, _) => new DrainBeforeStop(Find(provider).DrainIfGuardedAsync));
        services.Configure<TypeManifestOptions>(static types => types.AddAllowedType(typeof(DrainBeforeStop)));

        static StopDrain Find(IServiceProvider provider) => provider.GetRequiredService<StopDrain>();
    }

    /// <summary>The next lower stage changes the silo's status.</summary>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(StopDrain), ServiceLifecycleStage.Active, static _ => Task.CompletedTask, AskAllAsync);

    private async Task DrainIfGuardedAsync(SiloAddress leaving)
    {
        if (guard.HasTransactions && DrainInternals.Missing is [])
        {
            await Task.Run(() => DrainAsync(leaving));
        }
    }

    private async Task AskAllAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (!cancellationToken.IsCancellationRequested && guard.HasTransactions && guard.IsWanted(services)
                && Membership.GetApproximateSiloStatuses(onlyActive: true).Count > 1)
            {
                var asked = Detached.Run(
                    () => services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0)
                        .SendControlCommandToProvider<DrainBeforeStop>(
                            DrainBeforeStop.Name, 0, Membership.SiloAddress));
                asked.Ignore();
                await asked.WaitAsync(2 * WaitMax, cancellationToken);
            }
        }
        catch (Exception failure)
        {
            LogNotDrained(failure); // A silo may be away, or have no guard.
        }
    }

    private async Task DrainAsync(SiloAddress leaving)
    {
        var reason = new DeactivationReason(
            leaving.Equals(Membership.SiloAddress)
                ? DeactivationReasonCode.ShuttingDown
                : DeactivationReasonCode.DirectoryFailure,
            $"Silo {leaving} is stopping, and has this grain's entry in the directory.");
        var announced = WaitForStopAsync(leaving);
        grains.Activated += DrainLater;
        announced.ContinueWith(_ => grains.Activated -= DrainLater, TaskScheduler.Default).Ignore();
        await Task.WhenAll(grains.Drains.ToList().Select(Drain)).WaitAsync(WaitMax)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        void DrainLater(IDrain drain) => drain.Grain.Scheduler.QueueAction(() => Drain(drain));

        Task Drain(IDrain drain) => leaving.Equals(DrainInternals.FindDirectoryOwner(services, drain.Grain.GrainId))
            ? drain.DeactivateAsync(reason, announced)
            : Task.CompletedTask;
    }

    private async Task WaitForStopAsync(SiloAddress leaving)
    {
        var began = Stopwatch.GetTimestamp();
        while (Membership.GetApproximateSiloStatus(leaving) == SiloStatus.Active
            && Stopwatch.GetElapsedTime(began) < StayMax)
        {
            await Task.Delay(LookAgain);
        }

        // The directory follows the membership on a scheduler of its own, and other silos hear of it in their own time.
        await Task.Delay(5 * LookAgain);
    }

    [LoggerMessage(4051, LogLevel.Debug, "This silo stops although another one may not have drained its transactions.")]
    private partial void LogNotDrained(Exception failure);
}
