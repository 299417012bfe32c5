using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Plays one story of rule 5 on the repaired cluster, where the design says exactly what must happen. It may ruin the
/// cluster, so it judges last, and its calls are not in the history.
/// </summary>
internal sealed class MarkDrills(Cluster cluster) : IClusterActor
{
    /// <summary>After failures, the shipped code tries to carry a mark only every 10 s.</summary>
    private const double CarryMax = 12;

    private static readonly RegisterKey Key = new("drill");

    private readonly int _story = cluster.Random.Next(cluster.HasNodes ? 2 : 3);

    private ClientWorld World => cluster.World;

    private int[] Slots => field ??= [.. cluster.Newest.All.ToList().OrderBy(_ => cluster.Random.Next())];

    public override string ToString() => $"drill {_story}";

    public Task RunAsync() => Task.CompletedTask;

    public Task JudgeAsync()
    {
        cluster.Processes.ForEach(cluster.Kill);
        var isPlain = cluster.Newest is { Slots: 3, IsWeighted: false };
        return _story switch
        {
            1 when isPlain => ExposeLateAsync(),
            2 when isPlain => ConfirmPromotionAsync(),
            _ => cluster.StartProcess("silo", ShowInHealthAsync),
        };
    }

    private static Task<Outcome> WriteAsync(ClusterProcess silo) =>
        silo.Registers.ExecuteAnyAsync(Key, new Change.Increment(1), timeout: null, default);

    private ModelServer ServerOf(int place) => cluster.ServerOf(Slots[place]);

    /// <summary>Marks that cannot be raised or stored show in the health, until that is repaired.</summary>
    private async Task ShowInHealthAsync(ClusterProcess silo)
    {
        var (server, witness) = (ServerOf(0), ServerOf(1));
        await WriteAsync(silo);
        await World.SleepAsync(CarryMax);
        (cluster.Random.Chance(0.5) ? server.MarksFail : witness.Unreadable).For(2 * CarryMax);
        await WriteAsync(silo);
        await World.SleepAsync(CarryMax);
        if (await StatusAsync() is not { Serves: true, Warning: not null })
        {
            World.Violate($"the marks of {server.Name} have failed for {CarryMax} s, and its health does not show it");
        }

        await World.SleepAsync(2 * CarryMax);
        if (await StatusAsync() is not { Serves: true, Warning: null })
        {
            World.Violate($"the marks of {server.Name} work again, and its health does not show it");
        }

        Task<SlotStatus> StatusAsync() => silo.Opened.Open(cluster.Newest)[Slots[0]]!.StatusAsync(default);
    }

    /// <summary>The only witness of a loss refuses the copy: at once if it is unfit, later if it is down.</summary>
    private async Task ExposeLateAsync()
    {
        var (server, knowing) = (ServerOf(0), ServerOf(1));
        var copy = await OutliveCopyAsync(server, absent: ServerOf(2), knowing);
        server.MayServeOld = true;
        server.Crash(0, copy with { IsOld = true });
        Action<double> trouble = cluster.Random.Chance(0.5) ? knowing.Unfit.For : seconds => knowing.Crash(seconds);
        trouble(4);
        await cluster.StartProcess("silo", WriteAsync);
        await World.SleepAsync(4 + CarryMax);
        if (server.Disk.PutBack is null)
        {
            World.Violate($"{server.Name} is an old copy, and still serves long after {knowing.Name} has returned");
        }
    }

    /// <summary>A standby can be confirmed unless a witness knows better, even a witness that is unfit.</summary>
    private async Task ConfirmPromotionAsync()
    {
        var (server, knowing, lags) = (ServerOf(0), ServerOf(1), cluster.Random.Chance(0.6));
        var copy = await OutliveCopyAsync(server, absent: ServerOf(2), knowing);
        server.Crash(0, (lags ? copy with { IsOld = true } : server.Disk).Promoted());
        ServerOf(2).Crash(0, ServerOf(2).Disk.Promoted());
        var (isUnfit, tool) = (cluster.Random.Chance(0.5), new ClusterProcess(cluster, "tool"));
        knowing.Unfit.For(isUnfit ? 5 : 0);
        var confirmation = new PromotionConfirmation([tool.StoreOf(server, 0)], tool.Find) { AllowDegraded = isUnfit };
        try
        {
            await confirmation.RunAsync(Slots[0], onlyCheck: false, default);
        }
        catch (ClusterException) when (lags)
        {
            return;
        }

        if (lags)
        {
            World.Violate($"{server.Name} is confirmed, although {knowing.Name} knows a mark that it lacks");
        }

        await World.SleepAsync(5);
        await cluster.StartProcess("silo", async silo =>
        {
            if (await WriteAsync(silo) is not Outcome.Applied and var outcome)
            {
                World.Violate($"after the confirmation of {server.Name}, a write is {outcome}");
            }
        });
    }

    /// <summary>Copies a store, and writes while a witness is down. The other one must get a later mark.</summary>
    private async Task<StoreDisk> OutliveCopyAsync(ModelServer server, ModelServer absent, ModelServer knowing)
    {
        var copy = server.Disk;
        await cluster.StartProcess("silo", async silo =>
        {
            await WriteAsync(silo);
            await World.SleepAsync(CarryMax);
            copy = server.Disk;
            absent.Crash(3);
            await WriteAsync(silo);
            await World.SleepAsync(2);
        });
        cluster.Processes.ForEach(cluster.Kill);
        if (Openings.FindForgotten(copy.Marks, knowing.Disk.HeardOf(copy.Identity!.Incarnation)) is null)
        {
            World.Violate($"2 s after a write to {server.Name}, {knowing.Name} knows no mark that follows it");
        }

        await World.SleepAsync(1.5);
        return copy;
    }
}
