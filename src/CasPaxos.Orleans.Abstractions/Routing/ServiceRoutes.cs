namespace CasPaxos.Orleans.Routing;

/// <summary>
/// Keeps one route to each silo, and chooses the silo of a register by rendezvous hashing. All clients that reach the
/// same silos choose the same one. So its proposer keeps its ballot, and a change takes one round trip. Any other silo
/// would give correct answers too. Safe for concurrent use.
/// </summary>
/// <remarks>
/// A client cannot tell Orleans which gateway to use. But Orleans assigns the gateways to new grain keys in turn. So
/// this class tries new keys until it has a route to each active silo.
/// </remarks>
/// <param name="connect">Returns the service grain with a key.</param>
/// <param name="options">The settings of the client.</param>
/// <param name="time">The clock.</param>
internal sealed class ServiceRoutes(
    Func<long, IRegisterServiceGrain> connect, GrainRegisterClientOptions options, TimeProvider time)
{
    /// <summary>The number of grain keys. It limits the activations that clients cause on a silo.</summary>
    private const int Keys = 1024;

    private static readonly TimeSpan ProbeDelayMin = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan ProbeDelayMax = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly List<(Route Route, long Silo)> _routes = []; // The silo is 0 until the route has answered.
    private int _key = Random.Shared.Next(Keys);
    private int _silos = int.MaxValue; // The number of active silos, according to the latest answer.
    private long _probedAt;
    private TimeSpan _probeDelay;

    private bool KnowsAllSilos => _routes.Count(static known => known.Silo != 0) >= _silos;

    /// <summary>Chooses a route. Prefers those that a call has tried least often, and then those that answer.</summary>
    /// <param name="hash">The hash of the register.</param>
    /// <param name="tried">The routes that earlier requests of the call have taken.</param>
    public Route Choose(uint hash, List<Route> tried)
    {
        var now = time.GetTimestamp();
        lock (_gate)
        {
            Route? best = null;
            var bestRank = (Doubts: int.MaxValue, Distance: ulong.MaxValue);
            foreach (var (route, silo) in _routes)
            {
                var doubts = (2 * Count(tried, route)) + (route.IsSuspect(now) ? 1 : 0);
                var rank = (doubts, silo == 0 ? ulong.MaxValue : Distance(hash, silo));
                if (rank.CompareTo(bestRank) < 0)
                {
                    (best, bestRank) = (route, rank);
                }
            }

            return best is null || (bestRank.Doubts > 0 && !KnowsAllSilos && _routes.Count < Keys) ? Add() : best;
        }
    }

    /// <summary>Records to which silo a route leads, and looks for a further silo if one is missing.</summary>
    public void Answered(Route route, long silo, int silos)
    {
        Route? probe = null;
        lock (_gate)
        {
            _silos = silos;
            if (!_routes.Contains((route, silo)))
            {
                Learn(route, silo);
            }

            // A silo may have no gateway, or this client may not know it. So the probes become rare.
            if (!KnowsAllSilos && time.GetElapsedTime(_probedAt) >= _probeDelay)
            {
                _probedAt = time.GetTimestamp();
                _probeDelay = OperationSender.Clamp(ProbeDelayMin + (2 * _probeDelay), ProbeDelayMax);
                probe = Add();
            }
        }

        probe?.Probe();
    }

    /// <summary>Stops using a route. Its requests in flight still get their answers.</summary>
    public void Remove(Route route)
    {
        lock (_gate)
        {
            _routes.RemoveAll(known => known.Route == route);
        }
    }

    /// <summary>The route is new, or Orleans has given it another gateway.</summary>
    private void Learn(Route route, long silo)
    {
        Remove(route);
        if (!_routes.Exists(known => known.Silo == silo))
        {
            _routes.Add((route, silo));
            _probeDelay = TimeSpan.Zero;
        }
    }

    private Route Add()
    {
        _key = (_key + 1) % Keys;
        var route = new Route(connect(_key), this, options, time);
        _routes.Add((route, 0));
        return route;
    }

    private static int Count(List<Route> tried, Route route)
    {
        var count = 0;
        foreach (var other in tried)
        {
            count += other == route ? 1 : 0;
        }

        return count;
    }

    /// <summary>The numbers of silos are random, so one multiplication mixes well enough.</summary>
    private static ulong Distance(uint hash, long silo) => unchecked((hash + 1UL) * (ulong)silo);
}
