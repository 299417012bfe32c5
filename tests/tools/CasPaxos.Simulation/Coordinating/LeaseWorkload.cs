using CasPaxos.Coordination;
using CasPaxos.Coordination.Sessions;

namespace CasPaxos.Simulation.Coordinating;

/// <summary>
/// Leases that are renewed late or abandoned, and observers that restart before they could end one. Only their notes
/// carry the count on (rule 27).
/// </summary>
internal sealed class LeaseWorkload(EventQueue events, SimulationRandom random, CoordinationJudge judge)
{
    private const string Name = "leased";

    private static readonly SessionRecord Terms = SessionRecord.Of("lease", TimeSpan.FromSeconds(2));

    /// <summary>Acquires and renews leases until a time, and relies on them as far as the manual allows.</summary>
    public async Task HoldAsync(Coordinator coordinator, SimulatedProcess threads, long until)
    {
        var (process, leases) = (coordinator.Hub.Process, coordinator.Leases);
        for (var id = default(string); events.Now < until; await process.PauseAsync(Draw(Terms.Duration), default))
        {
            try
            {
                var sentAt = process.Now;
                id = id is null ? (await leases.TryAcquireAsync(Name, Terms, new(), Draw(Terms.Duration), default))?.Id
                    : await leases.RenewAsync(Name, id, default) ? id
                    : null;
                if (id is not null)
                {
                    judge.TakeLease(id, () => !threads.WasSuspended && process.Now < sentAt + (0.9 * Terms.Duration));
                }
            }
            catch (TimeoutException)
            {
                // The next attempt follows.
            }
        }
    }

    /// <summary>Checks the holders until a time, with a new observer after each half of a lease.</summary>
    public static async Task ObserveAsync(Coordinator coordinator, Func<bool> goesOn, string name = Name)
    {
        var process = coordinator.Hub.Process;
        while (goesOn())
        {
            var observer = new SessionObserver(process) { NotedMin = TimeSpan.Zero };
            for (var end = process.Now + (Terms.Duration / 2); process.Now < end;)
            {
                try
                {
                    await observer.EvictAsync(
                        CoordinationKeys.OfLock(name), await coordinator.ReadLockAsync(name), default);
                }
                catch (TimeoutException)
                {
                    // The next check follows.
                }

                await process.PauseAsync(Terms.Margin / 3, default);
            }
        }
    }

    /// <summary>Abandons a lease at a time without faults. The observers must end it.</summary>
    public async Task AbandonAsync(Coordinator coordinator)
    {
        const string Abandoned = "abandoned";
        var process = coordinator.Hub.Process;
        await coordinator.Leases.TryAcquireAsync(Abandoned, Terms, new(), Timeout.InfiniteTimeSpan, default);
        var end = process.Now + (2 * Terms.Duration);
        await ObserveAsync(coordinator, () => process.Now < end, Abandoned);
        judge.Require(await coordinator.ReadLockAsync(Abandoned) is [], "a lease outlasted twice its duration");
    }

    private TimeSpan Draw(TimeSpan most) => TimeSpan.FromTicks(random.NextInt64(most.Ticks));
}
