using CasPaxos.Orleans.Failover;

namespace CasPaxos.Simulation.Evictions;

/// <summary>One process of <see cref="WeatherRun"/>, which watches others and is watched. Times are in ticks.</summary>
internal sealed class WeatherSilo(int place, int joinedAt, int phase, TimeSpan trip)
{
    public const int TicksPerSecond = 4;

    public string Name { get; } = $"Silo {place}@{joinedAt}";

    /// <summary>Its place on the ring. The first three are nodes.</summary>
    public int Place => place;

    /// <summary>Where in a period its timers fire.</summary>
    public int Phase => phase;

    /// <summary>Its round trip to a quorum; zero within a region.</summary>
    public TimeSpan Trip => trip;

    /// <summary>Since when its thread pool is blocked. It then does nothing but send spare heartbeats.</summary>
    public int? BlockedAt { get; set; }

    public bool IsBlocked => BlockedAt is not null;

    /// <summary>When its thread pool has last sent heartbeats.</summary>
    public int SentAt { get; set; }

    public bool IsDead { get; set; }

    /// <summary>
    /// True if its machine has outlived it, has closed its heartbeat connections, and refuses connections.
    /// </summary>
    public bool HasCrashed { get; set; }

    public int? EvictedAt { get; set; }

    public DateTime StoredHeartbeat { get; set; }

    public int AnsweredRequests { get; set; }

    /// <summary>
    /// The heartbeat that it is writing: the heartbeat request that it answers, and when a quorum has it.
    /// </summary>
    public (int Requests, TimeSpan At)? Beat { get; set; }

    public RequestSharing<WeatherSilo, int> Sharing { get; } = new();

    /// <summary>While a check lasts, the next round waits.</summary>
    public WeatherCheck? Check { get; set; }

    public bool IsRoundDue { get; set; }

    /// <summary>The old connections from the silos that it watches.</summary>
    public Dictionary<WeatherSilo, OldConnection> Watched { get; } = [];

    public OrderedDictionary<WeatherSilo, Suspicion> Suspects { get; } = [];

    public SiloRow Row => new(Name, TimeOf(joinedAt), EvictedAt is not null, EvictedAt is { } at ? TimeOf(at) : null);

    public static DateTime TimeOf(int tick) => DateTime.UnixEpoch.AddSeconds((double)tick / TicksPerSecond);
}

/// <summary>A TCP connection. After a loss, it sends again at intervals that double.</summary>
internal sealed class OldConnection(int now)
{
    private int? _lostAt;

    public int HeardAt { get; private set; } = now;

    public void Step(int tick, bool isWayOpen, bool isSending)
    {
        if (!isWayOpen)
        {
            _lostAt ??= tick;
        }
        else if (_lostAt is { } since ? int.IsPow2(tick - since + 1) : isSending)
        {
            (_lostAt, HeardAt) = (null, tick);
        }
    }
}
