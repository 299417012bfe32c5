namespace CasPaxos.Simulation.Evictions;

/// <summary>What is the matter with one silo, or with all.</summary>
internal enum Trouble
{
    None,
    Blackout,
    Pause,

    /// <summary>A firewall resets all connections to it and from it.</summary>
    Resets,

    /// <summary>Nobody can connect to it.</summary>
    Inbound,

    /// <summary>It can connect to nobody.</summary>
    Outbound,

    /// <summary>It reaches only the nodes' ports, so heartbeats are its only sign of life.</summary>
    SiloPorts,

    /// <summary>It is cut off from all but the first silo.</summary>
    OneFriend,

    /// <summary>It is in a blackout, and nobody reaches a node.</summary>
    NoQuorum,
    BlackoutOfAll,
    PauseOfAll,

    /// <summary>It watches nobody, and only its node and its heartbeats show life.</summary>
    Starved,

    /// <summary>Its connections work, but it answers no call through Orleans.</summary>
    Stuck,

    /// <summary>The silo ports are cut between it and the first silo.</summary>
    Pair,

    /// <summary>The silo ports are cut between the silos before it and the others.</summary>
    Split,
    SiloPortsOfAll,

    /// <summary>The silo ports are cut between it and the fourth and fifth silo.</summary>
    TwoPairs,
}

/// <summary>The state of the network.</summary>
/// <param name="Trouble">What is the matter.</param>
/// <param name="Victim">The place of the silo that it concerns.</param>
internal readonly record struct Weather(Trouble Trouble, int Victim)
{
    public bool LeavesOnlyHeartbeats => Trouble is Trouble.Inbound or Trouble.SiloPorts;

    /// <summary>Shorter spells of these kinds may pass between two checks or two heartbeats.</summary>
    public int SecondsMin => LeavesOnlyHeartbeats || Trouble == Trouble.PauseOfAll ? 8 : 2;

    /// <summary>True if the victim cannot show its life, although the others could see it.</summary>
    public bool IsAway(int silos) =>
        Trouble is Trouble.Blackout or Trouble.Pause or Trouble.Resets || (Trouble == Trouble.OneFriend && silos > 4);

    public bool Runs(WeatherSilo silo) =>
        !silo.IsDead && Trouble != Trouble.PauseOfAll && !(Trouble == Trouble.Pause && silo.Place == Victim);

    public bool Watches(WeatherSilo silo) =>
        Runs(silo) && !silo.IsBlocked && !(Trouble == Trouble.Starved && silo.Place == Victim);

    public bool Refuses(WeatherSilo from, WeatherSilo to) =>
        to.HasCrashed || (Trouble == Trouble.Resets && (from.Place == Victim || to.Place == Victim));

    /// <summary>True if a new connection gets an answer.</summary>
    public bool Connects(WeatherSilo from, WeatherSilo to, bool toNode = false) =>
        !from.IsBlocked && !to.IsBlocked && Carries(from, to, toNode);

    /// <summary>True if TCP delivers, for which neither end needs its thread pool.</summary>
    public bool Carries(WeatherSilo from, WeatherSilo to, bool toNode = false) =>
        Runs(from) && Runs(to) && (from == to || !IsCut(from.Place, to.Place, toNode));

    private bool IsCut(int from, int to, bool toNode)
    {
        var concerns = from == Victim || to == Victim;
        return Trouble switch
        {
            Trouble.Blackout or Trouble.Resets => concerns,
            Trouble.Inbound => to == Victim,
            Trouble.Outbound => from == Victim,
            Trouble.SiloPorts or Trouble.Starved => concerns && !toNode,
            Trouble.Pair => concerns && (from == 0 || to == 0) && !toNode,
            Trouble.Split => (from < Victim) != (to < Victim) && !toNode,
            Trouble.TwoPairs => concerns && (from is 3 or 4 || to is 3 or 4) && !toNode,
            Trouble.SiloPortsOfAll => !toNode,
            Trouble.OneFriend => concerns && from != 0 && to != 0,
            Trouble.NoQuorum => concerns || toNode,
            _ => Trouble == Trouble.BlackoutOfAll,
        };
    }
}
