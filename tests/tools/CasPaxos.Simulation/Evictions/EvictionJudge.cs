using CasPaxos.Orleans.Failover;

namespace CasPaxos.Simulation.Evictions;

/// <summary>Compares the guard's decisions with what is really the case. It shares no code with the rules.</summary>
internal sealed class EvictionJudge(IReadOnlyList<Configuration> teams, List<ModelSilo> silos)
{
    private readonly List<int> _unreplaced = [];

    public string? Violation { get; private set; }

    public static bool HasQuorum(Configuration team, IEnumerable<ModelSilo> serving) => team.Halves.All(half =>
        serving.Sum(silo => half.WeightOf(silo.Machine)) >= Math.Max(half.PrepareQuorum, half.AcceptQuorum));

    public void OnJoined()
    {
        if (_unreplaced.Count > 0)
        {
            _unreplaced.RemoveAt(_unreplaced.Count - 1);
        }
    }

    public void OnEvicted(ModelSilo silo, EvictionCause cause, int now)
    {
        var isEarly = cause is EvictionCause.Crash or EvictionCause.UnconfirmedCrash;
        Forbid(isEarly && !silo.Refuses, silo, "was evicted for a refusal, but accepts connections");
        Forbid(cause == EvictionCause.Votes && silo.AnswersCalls, silo, "was evicted by an outdated vote");
        Forbid(
            cause == EvictionCause.UnconfirmedCrash && MayLive(4, 4),
            silo,
            "was evicted by one observer, with no heartbeat request");
        Forbid(MayLive(9, 60) && IsNeeded(silo), silo, "was evicted although its team needs it");
        Forbid(MayLive(4, 20) && IsMass(now), silo, "was evicted after a third of the silos");
        _unreplaced.Add(now);

        bool MayLive(int ifRefusing, int ifSilent) =>
            cause != EvictionCause.Successor && silo.SilentChecks < (silo.Refuses ? ifRefusing : ifSilent);
    }

    public void OnRefused(ModelSilo silo, EvictionCause cause, int now) => Forbid(
        cause == EvictionCause.Successor
            || (silo is { Condition: Condition.Crashed, IsKnown: true } && cause != EvictionCause.UnconfirmedCrash
                && !IsNeeded(silo) && !IsMass(now)),
        silo,
        "was kept without a reason");

    public void OnEnd() => silos.ForEach(silo => Forbid(silo is { IsDead: true, IsGone: false }, silo, "has stayed"));

    private bool IsNeeded(ModelSilo silo) => teams.Any(team => team.All.Contains(silo.Machine)
        && !HasQuorum(team, silos.Where(other => other != silo && other is { Serves: true, IsGone: false })));

    private bool IsMass(int now) =>
        2 * _unreplaced.Count(at => now - at <= 300) >= silos.Count(static silo => silo.EvictedAt is null);

    private void Forbid(bool happens, ModelSilo silo, string what)
    {
        if (happens)
        {
            Violation ??= $"{silo.Name} ({silo.Condition}) {what}";
        }
    }
}
