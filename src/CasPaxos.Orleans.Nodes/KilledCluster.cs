using System.Net.Sockets;
using CasPaxos.Orleans.Failover;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Lets a silo join soon after all silos were killed. Orleans admits a silo only if it reaches every active one, and
/// with nobody left to vote, killed silos count as active until their heartbeats are 90 s old.
/// </summary>
/// <remarks>
/// This declares silos dead only if no active silo shows any sign of life. As long as one does, Orleans' votes decide.
/// No clocks are compared: a heartbeat counts if it changes. Time without a quorum does not count, because nobody can
/// write a heartbeat then.
/// </remarks>
/// <param name="table">The membership.</param>
/// <param name="self">This silo. It is not active yet.</param>
/// <param name="listensAsync">True if a process accepts connections at the address of a silo.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Gets an entry for each silo that is declared dead.</param>
internal sealed partial class KilledCluster(
    IMembershipTable table,
    SiloAddress self,
    Func<SiloAddress, CancellationToken, Task<bool>> listensAsync,
    TimeProvider time,
    ILogger logger)
{
    /// <summary>How long all heartbeats must stand still.</summary>
    public static readonly TimeSpan Silence = 3 * SiloHeartbeat.Period;

    private static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(2);

    private HashSet<(SiloAddress Silo, DateTime Heartbeat)> _seen = [];
    private long _silentSince;
    private long _lookedAt;
    private Task<bool[]>? _ended;

    /// <summary>The silos that are watched and declared dead. By default the active ones.</summary>
    public Func<SiloStatus, bool> Counts { get; init; } = static status => status == SiloStatus.Active;

    /// <summary>For how long silos must be silent unless all of them have ended.</summary>
    public TimeSpan PauseLimit { get; init; }

    /// <summary>True if the process of a silo is known to have ended, and is not merely cut off.</summary>
    public Func<SiloAddress, CancellationToken, Task<bool>> HasEndedAsync { get; init; } =
        static (_, _) => Task.FromResult(false);

    /// <summary>True if the port of a silo refuses, and the settings take that for its end.</summary>
    public static async Task<bool> RefusesAsync(ProbeSettings settings, SiloAddress silo, CancellationToken stop) =>
        settings.EvictsOnRefusal && await Ports.RefusesAsync(silo.Endpoint, stop);

    /// <summary>True if a process accepts connections at the address of a silo. A paused one does.</summary>
    public static async Task<bool> ListensAsync(SiloAddress silo, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ConnectMax);
        try
        {
            using var socket = new Socket(silo.Endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(silo.Endpoint, limit.Token);
            return true;
        }
        catch (Exception failure) when (
            failure is SocketException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <summary>
    /// Reads the membership, and declares its active silos dead if all have been silent for long enough. Call it more
    /// often than silos write heartbeats.
    /// </summary>
    public async Task LookAsync(CancellationToken cancellationToken)
    {
        var before = _seen;
        _seen = []; // If the read fails, the silence begins anew.
        var members = await table.ReadAllAsync(cancellationToken);
        _seen = HeartbeatsIn(members);
        var now = time.GetTimestamp();

        // A read that took long has waited for a quorum.
        if (!_seen.IsSubsetOf(before) || time.GetElapsedTime(_lookedAt, now) > SiloHeartbeat.Period)
        {
            (_silentSince, _ended) = (now, null);
        }

        _lookedAt = now;
        if (_seen.Count > 0 && time.GetElapsedTime(_silentSince, now) >= Silence)
        {
            // A newer silo may have the address of a killed one. Orleans then declares the older one dead itself.
            var silos = members.Members.Select(static row => row.Item1.SiloAddress).ToList();
            var unsure = _seen.Select(static seen => seen.Silo)
                .Where(silo => !silos.Exists(newer => newer.IsSuccessorOf(silo))).ToList();
            if (time.GetElapsedTime(_silentSince, now) < PauseLimit)
            {
                // The answer is taken at a later look, because a long wait would count as a lack of a quorum.
                _ended ??= Task.WhenAll(unsure.Select(silo => HasEndedAsync(silo, cancellationToken)));
                if (!_ended.IsCompleted)
                {
                    return;
                }

                if ((await _ended).Contains(false))
                {
                    _ended = null; // They may end later.
                    return;
                }
            }

            var listening = await Task.WhenAll(unsure.Select(silo => listensAsync(silo, cancellationToken)));
            if (!listening.Contains(true))
            {
                await DeclareDeadAsync(cancellationToken);
            }

            _seen = [];
        }
    }

    private async Task DeclareDeadAsync(CancellationToken cancellationToken)
    {
        // Each change is conditional on the table that was read. So none is made after a silo has become active.
        while (await table.ReadAllAsync(cancellationToken) is var members
            && HeartbeatsIn(members).IsSubsetOf(_seen)
            && members.Members.FirstOrDefault(row => Counts(row.Item1.Status)) is var (silo, etag))
        {
            var eviction = Eviction.Declare(
                silo, etag, members.Version, EvictionCause.Restart, self, time.GetUtcNow().UtcDateTime);
            var written = table is CasPaxosMembershipTable { Guard: { } guard }
                ? guard(eviction, cancellationToken)
                : table.UpdateRowAsync(eviction.Entry, etag, eviction.Version, cancellationToken);
            if (await written)
            {
                LogDead(silo.SiloAddress, Math.Floor(time.GetElapsedTime(_silentSince).TotalSeconds));
            }
        }
    }

    private HashSet<(SiloAddress Silo, DateTime Heartbeat)> HeartbeatsIn(MembershipTableData members) =>
    [
        .. from row in members.Members
           where Counts(row.Item1.Status)
           select (row.Item1.SiloAddress, row.Item1.IAmAliveTime),
    ];

    [LoggerMessage(
        3013,
        LogLevel.Warning,
        "Silo {Silo} is declared dead. No active silo has written a heartbeat for {Seconds} s, and none accepts " +
        "connections.")]
    private partial void LogDead(SiloAddress silo, double seconds);
}
