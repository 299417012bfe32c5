using System.Collections.Concurrent;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Failover;

/// <summary>Keeps a lifeline open to each of the next silos on the ring, and sends it a byte in each round.</summary>
/// <remarks>
/// The receiver takes an orderly close for the end of this process. So a lifeline is never closed while both silos run,
/// and never gets data: a socket with unread data is reset instead. Orleans' own sockets are always reset.
/// </remarks>
internal sealed partial class Pulses(IServiceProvider services, ILogger<Pulses> logger)
    : FailoverTask(ServiceLifecycleStage.AfterRuntimeGrainServices)
{
    /// <summary>Linux's <c>TCP_USER_TIMEOUT</c>.</summary>
    private const int UserTimeout = 18;

    /// <summary>A new connection is sooner back after an outage than one whose repetitions have backed off.</summary>
    private const int UnacknowledgedMillisecondsMax = 5000;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(4);

    /// <summary>Null until the first lifeline to a silo has opened, and then true while one is open.</summary>
    private readonly ConcurrentDictionary<SiloAddress, bool?> _watchers = [];

    private readonly SparePulses _spare = new();

    private Witnesses Witnesses => field ??= services.GetRequiredService<Witnesses>();

    private IClusterMembershipService Membership => field ??= services.GetRequiredService<IClusterMembershipService>();

    /// <summary>True if the lifeline to a silo has been open before, and is not.</summary>
    public bool IsBroken(SiloAddress watcher) => _watchers.GetValueOrDefault(watcher) == false;

    protected override async Task RunAsync(CancellationToken stop)
    {
        var settings = services.GetRequiredService<ProbeSettings>();
        if (!settings.Applies)
        {
            return;
        }

        // The lifelines outlast this stage of the stop, until the silo has declared itself dead.
        var end = services.GetRequiredService<Lifelines>().Ended;
        if (!settings.IsExplicit)
        {
            _spare.Start(end);
        }

        await foreach (var _ in services.GetRequiredService<IClusterManifestProvider>().Updates.WithCancellation(stop))
        {
            foreach (var silo in Witnesses.FindOthers(SiloStatus.Active).Take(ReachRules.LifelinesMax))
            {
                if (Witnesses.HasLifelines(silo) == true && _watchers.TryAdd(silo, null))
                {
                    Detached.Start(() => KeepAsync(silo, end)).Ignore();
                }
            }
        }
    }

    private async Task KeepAsync(SiloAddress watcher, CancellationToken end)
    {
        Guid? token = null;
        for (var pause = PauseMin; IsMember(watcher); pause = 2 * pause < PauseMax ? 2 * pause : PauseMax)
        {
            var began = Witnesses.Now;
            try
            {
                token ??= await Witnesses.FetchTokenAsync(watcher).WaitAsync(end);
                await SendAsync(watcher, token.Value, end);
            }
            catch (Exception failure) when (!end.IsCancellationRequested)
            {
                LogBroken(watcher, failure.Message);
            }

            _watchers.TryUpdate(watcher, false, true);
            var lasted = Witnesses.Now - began;
            if (lasted > PauseMax)
            {
                pause = PauseMin;
            }

            // The wait for a connection counts as a pause, so that a short break between two cuts is not missed.
            await Task.Delay(pause - lasted > PauseMin ? pause - lasted : PauseMin, end);
        }

        _watchers.TryRemove(watcher, out _);
    }

    private async Task SendAsync(SiloAddress watcher, Guid token, CancellationToken end)
    {
        using var socket = new Socket(watcher.Endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        socket.NoDelay = true;
        using (var limit = CancellationTokenSource.CreateLinkedTokenSource(end))
        {
            limit.CancelAfter(Ports.ConnectMax);
            await socket.ConnectAsync(watcher.Endpoint, limit.Token);
        }

        TryLimitRepetitions(socket);
        var kind = OperatingSystem.IsWindows() ? GreetingKind.AbruptLifeline : GreetingKind.Lifeline;
        await socket.SendAsync(new Greeting(kind, token).Encode(), end);
        _watchers[watcher] = true;
        using var rounds = new PeriodicTimer(Suspicion.Round);
        var pulse = new byte[1];
        try
        {
            _spare.OnPulse(socket, Witnesses.Now);
            while (await rounds.WaitForNextTickAsync(end) && IsMember(watcher))
            {
                await Task.Yield(); // Timers can pass the queue of a starved thread pool, and calls cannot.
                await socket.SendAsync(pulse, end);
                _spare.OnPulse(socket, Witnesses.Now);
            }
        }
        finally
        {
            _spare.Forget(socket);
        }
    }

    private static void TryLimitRepetitions(Socket socket)
    {
        try
        {
            if (OperatingSystem.IsLinux())
            {
                socket.SetRawSocketOption(
                    (int)ProtocolType.Tcp, UserTimeout, BitConverter.GetBytes(UnacknowledgedMillisecondsMax));
            }
        }
        catch (SocketException)
        {
            // Some sandboxes lack the option. The pulses then resume later, and knocks stand in for them.
        }
    }

    private bool IsMember(SiloAddress silo) =>
        Membership.CurrentSnapshot.GetSiloStatus(silo) is not (SiloStatus.None or SiloStatus.Dead);

    [LoggerMessage(3066, LogLevel.Debug, "The lifeline to silo {Silo} is broken, and is opened again: {Reason}")]
    private partial void LogBroken(SiloAddress silo, string reason);
}
