using System.Collections.Concurrent;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Failover;

/// <summary>Keeps a connection open to the next silos on the ring, and sends each one byte a round.</summary>
/// <remarks>
/// The receiver takes an orderly close for the end of this process. So a connection is never closed while both silos
/// run, and never gets data: a socket with unread data is reset instead. Orleans' own sockets are always reset.
/// </remarks>
internal sealed partial class HeartbeatSender(IServiceProvider services, ILoggerFactory loggers)
    : FailoverTask(ServiceLifecycleStage.AfterRuntimeGrainServices)
{
    /// <summary>Linux's <c>TCP_USER_TIMEOUT</c>.</summary>
    private const int UserTimeout = 18;

    /// <summary>A new connection is sooner back after an outage than one whose repetitions have backed off.</summary>
    private const int UnacknowledgedMillisecondsMax = 5000;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(4);

    /// <summary>Null until the first connection to a silo has opened, and then true while one is open.</summary>
    private readonly ConcurrentDictionary<SiloAddress, bool?> _watchers = [];

    private readonly SpareHeartbeats _spare = new();

    /// <summary>Users filter by the category, so it keeps its released name.</summary>
    private readonly ILogger _logger = loggers.CreateLogger("CasPaxos.Orleans.Failover.Pulses");

    private Prober Prober => field ??= services.GetRequiredService<Prober>();

    private IClusterMembershipService Membership => field ??= services.GetRequiredService<IClusterMembershipService>();

    /// <summary>True if the heartbeat connection to a silo has been open before, and is not.</summary>
    public bool IsBroken(SiloAddress watcher) => _watchers.GetValueOrDefault(watcher) == false;

    protected override async Task RunAsync(CancellationToken stop)
    {
        var settings = services.GetRequiredService<ProbeSettings>();
        if (!settings.Applies)
        {
            return;
        }

        // The heartbeat connections outlast this stage of the stop, until the silo has declared itself dead.
        var end = services.GetRequiredService<HeartbeatReceiver>().Ended;
        if (!settings.IsExplicit)
        {
            _spare.Start(end);
        }

        // A manifest shows that its silo has answered. The silos of a killed cluster never get a connection.
        var manifests = services.GetRequiredService<IClusterManifestProvider>();
        await foreach (var _ in manifests.Updates.WithCancellation(stop))
        {
            foreach (var silo in Prober.FindOthers(SiloStatus.Active).Take(ReachRules.ObserversMax))
            {
                if (manifests.Current.Silos.ContainsKey(silo) && _watchers.TryAdd(silo, null))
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
            var began = Prober.Now;
            try
            {
                token ??= await Prober.FetchTokenAsync(watcher).WaitAsync(end);
                await SendAsync(watcher, token.Value, end);
            }
            catch (Exception failure) when (!end.IsCancellationRequested)
            {
                LogBroken(watcher, failure.Message);
            }

            _watchers.TryUpdate(watcher, false, true);
            var lasted = Prober.Now - began;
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
        var kind = OperatingSystem.IsWindows() ? GreetingKind.AbruptHeartbeats : GreetingKind.Heartbeats;
        await socket.SendAsync(new Greeting(kind, token).Encode(), end);
        _watchers[watcher] = true;
        using var rounds = new PeriodicTimer(Suspicion.Round);
        var heartbeat = new byte[1];
        try
        {
            _spare.OnSent(socket, Prober.Now);
            while (await rounds.WaitForNextTickAsync(end) && IsMember(watcher))
            {
                await Task.Yield(); // Timers can pass the queue of a starved thread pool, and calls cannot.
                await socket.SendAsync(heartbeat, end);
                _spare.OnSent(socket, Prober.Now);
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
            // Some sandboxes lack the option. The heartbeats then resume later, and probes stand in for them.
        }
    }

    private bool IsMember(SiloAddress silo) =>
        Membership.CurrentSnapshot.GetSiloStatus(silo) is not (SiloStatus.None or SiloStatus.Dead);

    [LoggerMessage(3066, LogLevel.Debug, "The heartbeat connection to silo {Silo} is opened again: {Reason}")]
    private partial void LogBroken(SiloAddress silo, string reason);
}
