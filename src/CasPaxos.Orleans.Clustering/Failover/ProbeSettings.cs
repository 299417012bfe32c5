using CasPaxos.Orleans.Overviews;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Derives Orleans' probes from the pause limit, unless the application sets any of them (rule F1). As the factory of
/// the options, it comes after all of the application's code, in whatever order that was added.
/// </summary>
internal sealed class ProbeSettings(
    bool applies,
    IOptions<CasPaxosClusteringOptions> clustering,
    IEnumerable<IConfigureOptions<ClusterMembershipOptions>> setups,
    IEnumerable<IPostConfigureOptions<ClusterMembershipOptions>> laterSetups,
    IEnumerable<IValidateOptions<ClusterMembershipOptions>> validations) : IOptionsFactory<ClusterMembershipOptions>
{
    public static readonly TimeSpan PauseLimitDefault = EvictionRules.PauseLimitDefault;
    public static readonly TimeSpan PauseLimitMin = TimeSpan.FromSeconds(9);
    public static readonly TimeSpan PauseLimitMax = TimeSpan.FromSeconds(60);

    /// <summary>The one limit above the range. It outlasts a breakpoint, and all else stays at the default.</summary>
    public static readonly TimeSpan PauseLimitOfDevelopment = TimeSpan.FromDays(1);

    private static readonly ClusterMembershipOptions Stock = new();

    private bool? _isExplicit;

    /// <summary>False if the application has replaced the membership table, and with it the guard.</summary>
    public bool Applies => applies;

    public ClusterMembershipOptions Orleans => field ??= Create(Options.DefaultName);

    /// <summary>True if the application sets a probe timeout or the number of probes, even to its default.</summary>
    public bool IsExplicit => _isExplicit ??=
        ProbesOf(new MarkedFactory(setups, laterSetups).Create(Options.DefaultName)) != ProbesOf(Mark());

    /// <summary>False if this silo leaves the others alone.</summary>
    public bool Evicts => applies && Orleans.LivenessEnabled;

    /// <inheritdoc cref="EvictionCase.PauseLimit"/>
    public TimeSpan? PauseLimit => IsExplicit || !applies ? null : clustering.Value.PauseLimit;

    public bool IsDevelopment => PauseLimit == PauseLimitOfDevelopment;

    /// <summary>A raised limit or longer probes ask for patience. A proxy that restarts looks like a crash.</summary>
    public bool EvictsOnRefusal => Evicts && (IsExplicit || BaseOf(clustering.Value.PauseLimit) <= PauseLimitDefault)
        && Orleans.ProbeTimeout <= Stock.ProbeTimeout && Orleans.MinProbeTimeout <= Stock.MinProbeTimeout
        && Orleans.MaxProbeTimeout <= Stock.MaxProbeTimeout
        && Orleans.NumMissedProbesLimit <= Stock.NumMissedProbesLimit;

    /// <inheritdoc cref="EvictionCase.Patience"/>
    public TimeSpan Patience => !IsExplicit ? EvictionRules.PatienceDefault : Clamp(
        Orleans.MaxProbeTimeout * Orleans.NumMissedProbesLimit,
        EvictionRules.CrashGracePeriod,
        EvictionRules.PatienceDefault);

    /// <summary>For how long a silo may answer no calls (rule F12). Explicit probes can only make it longer.</summary>
    public TimeSpan ReachLimit => ReachRules.LimitFor(PauseLimit
        ?? (Orleans.MaxProbeTimeout > Stock.MaxProbeTimeout ? Orleans.MaxProbeTimeout : Orleans.ProbeTimeout)
        * Orleans.NumMissedProbesLimit);

    /// <summary>A later answer to a call does not count.</summary>
    public TimeSpan AnswerMax =>
        Clamp(IsExplicit ? Orleans.ProbeTimeout : Orleans.MaxProbeTimeout, ReachRules.AnswerMax, TimeSpan.MaxValue);

    /// <summary>
    /// For how long a starting silo must find all others silent, unless they have ended. The last heartbeat may have
    /// come a whole period before they went away.
    /// </summary>
    public TimeSpan RestartPatience => (PauseLimit + EvictionRules.StoredHeartbeatPeriod + EvictionRules.GracePeriod)
        ?? (Evicts && !EvictsOnRefusal ? Patience : TimeSpan.Zero);

    /// <summary>Above 20 s, taking over a lock would not fit into Orleans' timeout for an activation.</summary>
    public static TimeSpan SessionDurationFor(TimeSpan pauseLimit) =>
        Clamp(BaseOf(pauseLimit), PauseLimitMin, TimeSpan.FromSeconds(30)) * 2 / 3;

    /// <summary>Shows the limit of development to <c>caspaxos check production</c>.</summary>
    public SiloSetup AddTo(SiloSetup setup) => !IsDevelopment ? setup : setup with
    {
        Warnings = [.. setup.Warnings, "PauseLimit is 1 day, so a lost machine is not evicted. Choose 9 to 60 s."],
    };

    public ClusterMembershipOptions Create(string name)
    {
        var options = new OptionsFactory<ClusterMembershipOptions>(setups, laterSetups, validations).Create(name);
        if (applies && name == Options.DefaultName && !IsExplicit)
        {
            // Orleans does not vote while a connection has received anything within this many longest probes. An
            // invalid limit is reported with the other settings.
            var limit = Clamp(BaseOf(clustering.Value.PauseLimit), PauseLimitMin, PauseLimitMax);
            options.MaxProbeTimeout = limit / options.NumMissedProbesLimit;
            options.ProbeTimeout = Clamp(options.MaxProbeTimeout, TimeSpan.Zero, Stock.ProbeTimeout);
            options.MinProbeTimeout = options.ProbeTimeout / 2;
        }

        return options;
    }

    private static TimeSpan BaseOf(TimeSpan limit) => limit == PauseLimitOfDevelopment ? PauseLimitDefault : limit;

    private static TimeSpan Clamp(TimeSpan time, TimeSpan least, TimeSpan most) =>
        new(Math.Clamp(time.Ticks, least.Ticks, most.Ticks));

    private static (TimeSpan, TimeSpan, TimeSpan, int) ProbesOf(ClusterMembershipOptions options) =>
        (options.ProbeTimeout, options.MinProbeTimeout, options.MaxProbeTimeout, options.NumMissedProbesLimit);

    /// <summary>Values that nobody chooses, so that each assignment shows.</summary>
    private static ClusterMembershipOptions Mark() =>
        new() { ProbeTimeout = Stock.ProbeTimeout + new TimeSpan(ticks: 2), NumMissedProbesLimit = -3 };

    private sealed class MarkedFactory(
        IEnumerable<IConfigureOptions<ClusterMembershipOptions>> setups,
        IEnumerable<IPostConfigureOptions<ClusterMembershipOptions>> laterSetups)
        : OptionsFactory<ClusterMembershipOptions>(setups, laterSetups)
    {
        protected override ClusterMembershipOptions CreateInstance(string name) => Mark();
    }
}
