using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using Store;

namespace CasPaxos.Orleans.Chaos.Strain;

/// <summary>What happens to the application. The same happens on each system.</summary>
internal enum StrainEvent
{
    SmallHeap,
    OneProcessor,
    Bursts,
    Pauses,
    BlockedThreads,
    OverloadedDisk,
    LastingCut,
    RollingRestart,
    Reminders,
    StreamBacklog,
    BusyWriters,
    SlowSpell,
}

/// <summary>Causes an event. The seed alone chooses its victims and times, so each system gets the same.</summary>
internal sealed class Events(StrainSite site, Load load, Audit audit, Random random)
{
    /// <summary>The work that the event has left. The application has not recovered before it is done.</summary>
    public Task<bool>? Backlog { get; private set; }

    public static Machines MachinesOf(StrainEvent what) => what switch
    {
        // .NET gives the heap three quarters of a container.
        StrainEvent.SmallHeap => new(HeapMegabytes: 384),
        StrainEvent.StreamBacklog => new(HeapMegabytes: 288),
        StrainEvent.OneProcessor => new(HasOneProcessor: true),
        StrainEvent.OverloadedDisk or StrainEvent.BusyWriters => new() { HasModelledDisks = true },
        StrainEvent.SlowSpell => new() { HasProxies = true },
        StrainEvent.LastingCut => new() { HasFirewalls = true },
        _ => new(),
    };

    /// <summary>Returns when the recovery begins: as a passing fault ends, or a lasting one starts.</summary>
    public Task CauseAsync(StrainEvent what) => what switch
    {
        StrainEvent.SmallHeap => StopWithPicturesAsync(),
        StrainEvent.OneProcessor => BurstAndRestartAsync(),
        StrainEvent.Bursts => BurstAsync(),
        StrainEvent.Pauses => PauseAsync(),
        StrainEvent.BlockedThreads => BlockAsync(),
        StrainEvent.OverloadedDisk => OverloadAsync(),
        StrainEvent.LastingCut => CutAsync(),
        StrainEvent.RollingRestart => RollAsync(),
        StrainEvent.Reminders => SetAlarmsAsync(),
        StrainEvent.StreamBacklog => PileUpAsync(),
        StrainEvent.BusyWriters => WriteBusilyAsync(),
        StrainEvent.SlowSpell => AnswerLateAsync(),
        _ => throw new UnreachableException(),
    };

    private static Task WaitAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds));

    private int ChooseVictim() => random.Next(StrainSite.Worker);

    private async Task StopWithPicturesAsync()
    {
        var victim = site.Silos[ChooseVictim()];
        await load.SendAsync(Kind.Picture, count: 2000, callers: 16, victim);
        await StrainSite.RestartAsync(victim);
    }

    private async Task BurstAndRestartAsync()
    {
        await load.SpreadAsync(Kind.Visit, count: 2000, callers: 2000);
        await StrainSite.RestartAsync(site.Silos[ChooseVictim()]);
    }

    private async Task BurstAsync()
    {
        await load.SpreadAsync(Kind.Visit, count: 5000, callers: 5000);
        await WaitAsync(random.Next(1, 4));
        await Task.WhenAll(
            load.SpreadAsync(Kind.Order, count: 2000, callers: 2000),
            load.SpreadAsync(Kind.Shipment, count: 1000, callers: 1000));
    }

    /// <summary>Busy writers make sure that each pause meets writes in flight.</summary>
    private async Task PauseAsync()
    {
        for (var pause = 0; pause < 3; pause++)
        {
            var victim = site.Silos[ChooseVictim()];
            var writing = load.SpreadAsync(Kind.Order, count: 1500, callers: 60);
            await WaitAsync(0.3);
            victim.Pause();
            await WaitAsync(7);
            victim.Resume();
            await (pause < 2 ? Task.WhenAll(writing, WaitAsync(3)) : Task.CompletedTask);
            Backlog = writing.ContinueWith(static _ => true, TaskScheduler.Default);
        }
    }

    /// <summary>One block is shorter than the pause limit, and one longer. Orleans evicts for neither.</summary>
    private async Task BlockAsync()
    {
        await BlockAsync(site.Silos[ChooseVictim()], seconds: 8);
        await WaitAsync(4);
        await BlockAsync(site.Silos[ChooseVictim()], seconds: 25);
    }

    private static async Task BlockAsync(SiloProcess victim, int seconds)
    {
        victim.TakesCalls = false;
        await StrainSite.PostAsync(victim, $"block/{seconds}");
        await WaitAsync(seconds);
    }

    /// <summary>The disks stay slow when the load falls.</summary>
    private async Task OverloadAsync()
    {
        await load.SpreadAsync(Kind.Document, Answer.Documents, callers: 48);
        site.Disks.ForEach(static disk => disk.TurnOn(cacheBytes: 4 << 20, slowness: 8));
        using var end = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var requests = load.RunAtRateAsync(rate: 120, _ => load.SendAsync(Kind.Document), end.Token);
        await WaitAsync(30);
        Backlog = requests.ContinueWith(static _ => true, TaskScheduler.Default);
    }

    /// <summary>All pages are cached, so only the writers wait for the disks.</summary>
    private async Task WriteBusilyAsync()
    {
        site.Disks.ForEach(static disk => disk.TurnOn(cacheBytes: null, slowness: 20));
        using var end = new CancellationTokenSource(TimeSpan.FromSeconds(70));
        var writing = Task.WhenAll(Enumerable.Range(0, 600).Select(async _ =>
        {
            while (!end.IsCancellationRequested)
            {
                await (await load.SendAsync(Kind.Page) ? Task.CompletedTask : WaitAsync(0.1));
            }
        }));
        await WaitAsync(10);
        await Task.WhenAll(writing, LookAsync(rate: 150, end.Token));
        site.Disks.ForEach(static disk => disk.TurnOn(cacheBytes: null, slowness: 0));
    }

    private async Task AnswerLateAsync()
    {
        using var end = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var looking = LookAsync(rate: 900, end.Token);
        await WaitAsync(5);
        SetDelay(TimeSpan.FromMilliseconds(300)); // In each direction.
        await WaitAsync(22);
        SetDelay(TimeSpan.Zero);
        await looking;

        void SetDelay(TimeSpan delay) => site.Proxies.ForEach(proxy => proxy!.Delay = delay);
    }

    private Task LookAsync(int rate, CancellationToken stop) =>
        load.RunAtRateAsync(rate / 10, _ => load.SendAsync(Kind.Look, count: 10, callers: 10), stop);

    private Task CutAsync()
    {
        var place = ChooseVictim();
        audit.Crashed.Add(place);
        site.Silos[place].Hold();
        return site.CutAsync(place);
    }

    private async Task RollAsync()
    {
        int[] order = [.. Enumerable.Range(0, site.Silos.Count)];
        random.Shuffle(order);
        foreach (var place in order)
        {
            if (place != StrainSite.Worker)
            {
                await load.SendAsync(Kind.Picture, count: 20, callers: 4, site.Silos[place]);
            }

            await StrainSite.RestartAsync(site.Silos[place]);
            await WaitAsync(2);
        }
    }

    /// <summary>All get the same phase, so they are due at once however long the registration takes.</summary>
    private async Task SetAlarmsAsync()
    {
        const int Step = 2500;
        var (began, due) = (load.Now, DateTimeOffset.UtcNow.AddSeconds(20));
        for (var registered = 0; registered < 100_000; registered += Step)
        {
            // Orleans skips a tick whose time passes during the registration.
            while (due < DateTimeOffset.UtcNow.AddSeconds(30))
            {
                due += Answer.ReminderPeriod;
            }

            await load.SpreadAsync(Kind.Alarm, Step, callers: 192, due);
        }

        Console.WriteLine($"  The reminders are registered after {(load.Now - began).TotalSeconds:F0} s.");
        await WaitAsync(Math.Max(0, (due - DateTimeOffset.UtcNow).TotalSeconds - 2));
        await audit.TakeRungAlarmsAsync(); // Those of earlier periods.
        Backlog = AllRingAsync();

        async Task<bool> AllRingAsync()
        {
            var silent = await audit.CountSilentAlarmsAsync();
            Console.WriteLine($"  {silent} reminders have not ticked.");
            return silent == 0;
        }
    }

    private async Task PileUpAsync()
    {
        var worker = site.Silos[StrainSite.Worker];
        await StrainSite.PostAsync(worker, "slow/true");
        var began = load.Now;
        await load.SpreadAsync(Kind.Parcel, count: 3600, callers: 12);
        Console.WriteLine($"  The backlog is published after {(load.Now - began).TotalSeconds:F1} s.");

        // A worker that has run out of memory starts again without the delay.
        await worker.AskAsync("slow/false");
        Backlog = AllArriveAsync();

        async Task<bool> AllArriveAsync() => (await audit.RunAsync(Kind.Parcel)).Missing == 0;
    }
}
