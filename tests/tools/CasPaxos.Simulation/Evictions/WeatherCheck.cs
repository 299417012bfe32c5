using CasPaxos.Orleans.Failover;

namespace CasPaxos.Simulation.Evictions;

/// <summary>
/// One check of an observer at the heartbeats of its silent suspects, with a real
/// <see cref="RequestSharing{TSilo,TVersion}"/>. It takes no time within a region, and may take several rounds between
/// them.
/// </summary>
internal sealed class WeatherCheck
{
    private readonly WeatherCluster _cluster;
    private readonly WeatherSilo _observer;
    private readonly WeatherSilo[] _silent;
    private readonly IEnumerator<TimeSpan> _waits;
    private readonly TimeSpan _deadline;

    /// <summary>When the present wait ends. A round trip is shorter than a tick.</summary>
    private TimeSpan _time;

    public WeatherCheck(WeatherCluster cluster, WeatherSilo observer, WeatherSilo[] silent)
    {
        (_cluster, _observer, _silent) = (cluster, observer, silent);
        (_time, _deadline) = (cluster.Clock, cluster.Clock + WatchTime.GapMax);
        _waits = Run().GetEnumerator();
    }

    /// <summary>Returns true if the check is over.</summary>
    public bool Step()
    {
        if (_cluster.Clock > _deadline || !_cluster.HasQuorum(_observer))
        {
            Fail();
            return true;
        }

        while (_time <= _cluster.Clock)
        {
            if (!_waits.MoveNext())
            {
                return true;
            }

            _time += _waits.Current;
        }

        return false;
    }

    public void Fail()
    {
        _waits.Dispose();
        _observer.Sharing.OnFailure();
        Array.ForEach(_silent, silo => _observer.Suspects[silo] = _observer.Suspects[silo].AfterFailure());
    }

    private IEnumerable<TimeSpan> Run()
    {
        var needsRequest = Array.Exists(_silent, silo => _observer.Suspects[silo].NeedsRequest);
        foreach (var wait in needsRequest ? RequestHeartbeats() : [])
        {
            yield return wait;
        }

        var heartbeats = Array.ConvertAll(_silent, static silo => silo.StoredHeartbeat);
        yield return _observer.Trip;
        foreach (var (silo, heartbeat) in _silent.Zip(heartbeats))
        {
            _observer.Suspects[silo] = _observer.Suspects[silo].AfterCheck(_cluster.Clock, heartbeat);
        }
    }

    private IEnumerable<TimeSpan> RequestHeartbeats()
    {
        var (rolls, register) = (_observer.Sharing, _cluster.RequestRegister);
        if (rolls.MayShare(_silent))
        {
            yield return _observer.Trip;
            if (rolls.TryShare(register.Version, _silent))
            {
                yield break;
            }
        }

        var began = _time;
        try
        {
            foreach (var wait in register.Call(_observer.Trip))
            {
                yield return wait;
            }
        }
        finally
        {
            rolls.OnRequested(_time - began);
        }

        if (rolls.IsSlow)
        {
            yield return _observer.Trip;
            rolls.OnRead(register.Version, _silent);
        }
    }
}
