using CasPaxos.Orleans.Failover;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

/// <summary>Rule F1.</summary>
public sealed class ProbeSettingsTests
{
    private const string Limit = "CasPaxos:Cluster:PauseLimit";

    private static readonly string[] Cluster =
        ["CasPaxos:Cluster:Nodes:0=http://127.0.0.1:1", $"CasPaxos:Cluster:ClusterSecrets:0={TestNodes.ClusterSecret}"];

    [Theory]
    [InlineData("9s", 3, 3, 6, true)]
    [InlineData("15s", 5, 5, 10, true)]
    [InlineData("00:01:00", 5, 20, 20, false)]
    [InlineData("1.00:00:00", 5, 5, 10, true)]
    public void The_pause_limit_gives_the_probes_and_the_session(
        string limit, int probe, int longest, int session, bool evictsOnRefusal)
    {
        using var host = SettingsHost.Silo([.. Cluster, $"{Limit}={limit}"]);

        var probes = host.Get<ClusterMembershipOptions>();

        Assert.Equal((probe, longest), (probes.ProbeTimeout.TotalSeconds, probes.MaxProbeTimeout.TotalSeconds));
        Assert.Equal(3, probes.NumMissedProbesLimit);
        Assert.Equal(session, host.Get<CasPaxosOptions>().Coordination.SessionDuration.TotalSeconds);
        var settings = host.Services.GetRequiredService<ProbeSettings>();
        Assert.Equal(evictsOnRefusal, settings.EvictsOnRefusal);
        Assert.Equal(TimeSpan.FromSeconds(4.5), settings.RestartPatience - settings.PauseLimit);
        Assert.Equal(limit == "1.00:00:00" ? 1 : 0, settings.AddTo(new()).Warnings.Count);
    }

    [Theory]
    [InlineData("ProbeTimeout", 5, true)]
    [InlineData("ProbeTimeout", 1, true)]
    [InlineData("ProbeTimeout", 10, false)]
    [InlineData("MinProbeTimeout", 2.5, true)]
    [InlineData("MaxProbeTimeout", 20, true)]
    [InlineData("MaxProbeTimeout", 30, false)]
    [InlineData("NumMissedProbesLimit", 3, true)]
    [InlineData("NumMissedProbesLimit", 4, false)]
    public void An_explicit_probe_setting_wins_in_any_order(string name, double value, bool evictsOnRefusal)
    {
        var expected = new ClusterMembershipOptions();
        Set(expected);
        Action<ISiloBuilder>[] orders =
        [
            silo => Use(silo.Configure<ClusterMembershipOptions>(Set)),
            silo => Use(silo).Configure<ClusterMembershipOptions>(Set),
            silo => Use(silo).Services.PostConfigure<ClusterMembershipOptions>(Set),
        ];

        Assert.All(orders, order =>
        {
            using var host = SettingsHost.Silo(Cluster, order);
            Assert.Equivalent(expected, host.Get<ClusterMembershipOptions>());
            var settings = host.Services.GetRequiredService<ProbeSettings>();
            Assert.Equal(evictsOnRefusal, settings.EvictsOnRefusal);
            Assert.Equal(evictsOnRefusal ? 0 : 60, settings.RestartPatience.TotalSeconds);
        });

        void Set(ClusterMembershipOptions options)
        {
            var setting = options.GetType().GetProperty(name)!;
            setting.SetValue(options, setting.PropertyType == typeof(int) ? (int)value : TimeSpan.FromSeconds(value));
        }
    }

    [Fact]
    public void Other_settings_of_the_membership_leave_the_pause_limit_in_force()
    {
        using var host = SettingsHost.Silo(Cluster, static silo =>
            Use(silo).Configure<ClusterMembershipOptions>(SettingsHost.Parse(["LivenessEnabled=false"])));

        Assert.Equal(5, host.Get<ClusterMembershipOptions>().MaxProbeTimeout.TotalSeconds);
        Assert.False(host.Services.GetRequiredService<ProbeSettings>().EvictsOnRefusal);
    }

    [Fact]
    public void Another_membership_keeps_the_probes_of_Orleans()
    {
        using var host = SettingsHost.Silo(Cluster, static silo => Use(silo).UseLocalhostClustering());

        Assert.Equivalent(new ClusterMembershipOptions(), host.Get<ClusterMembershipOptions>());
    }

    [Fact]
    public void An_explicit_session_stays()
    {
        using var host = SettingsHost.Silo([.. Cluster, $"{Limit}=30s", "CasPaxos:Coordination:SessionDuration=10s"]);

        Assert.Equal(10, host.Get<CasPaxosOptions>().Coordination.SessionDuration.TotalSeconds);
    }

    [Theory]
    [InlineData("8s")]
    [InlineData("61s")]
    public void A_pause_limit_out_of_range_is_refused(string limit)
    {
        using var host = SettingsHost.Silo([.. Cluster, $"{Limit}={limit}"]);

        Assert.Contains("PauseLimit", Assert.Throws<OrleansConfigurationException>(host.Validate).Message);
    }

    [Fact]
    public void A_client_reads_the_gateways_every_five_seconds_unless_it_has_its_own_period()
    {
        using var usual = SettingsHost.Client(Cluster);
        using var own = SettingsHost.Client(Cluster, static client => client
            .Configure<GatewayOptions>(static gateways => gateways.GatewayListRefreshPeriod = TimeSpan.FromMinutes(1))
            .UseCasPaxosCluster(client.Configuration.GetSection("CasPaxos:Cluster")));

        Assert.Equal(5, usual.Get<GatewayOptions>().GatewayListRefreshPeriod.TotalSeconds);
        Assert.Equal(60, own.Get<GatewayOptions>().GatewayListRefreshPeriod.TotalSeconds);
    }

    private static ISiloBuilder Use(ISiloBuilder silo) =>
        silo.UseCasPaxosCluster(silo.Configuration.GetSection("CasPaxos:Cluster"));
}
