using System.Text.RegularExpressions;
using CasPaxos.Client.Production;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Service;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

public sealed class ProductionCheckTests
{
    private const long Gibibyte = 1L << 30;

    private static readonly SiloSetup Good = new()
    {
        HasClusterSecret = true,
        HasAccessRules = true,
        Backups = [new("Recent.", NeedsAttention: false, DateTimeOffset.UnixEpoch)],
        Shared = [new("CasPaxos:Shards", "1"), new($"{SharedSetting.OfBackup}KeyFile", "no key")],
        Degradations = [],
        PlainDatabases = [],
    };

    private static readonly Func<ClusterFacts, Finding>[] Checks =
    [
        MachineChecks.Replicas, MachineChecks.Zones, MachineChecks.Spare, MachineChecks.Disks, MachineChecks.Clocks,
        SetupChecks.Secrets, SetupChecks.Access, SetupChecks.Tls, SetupChecks.Backup, SetupChecks.Settings,
        AgreementChecks.Agreement, AgreementChecks.Health,
    ];

    [Fact]
    public void One_wrong_silo_fails_just_its_check()
    {
        Assert.Equal("", Judge(Facts(Good)));
        Assert.Equal("Secrets Fail", Judge(Facts(Good with { HasClusterSecret = false })));
        Assert.Equal("Access Fail", Judge(Facts(Good with { HasAccessRules = false })));
        Assert.Equal("Tls Fail", Judge(Facts(Good with { CertificateWarning = "It expires." })));
        Assert.Equal("Settings Fail", Judge(Facts(Good with { Relaxed = ["AllowSharedServer"] })));
        Assert.Equal("Backup Fail", Judge(Facts(Good with { Backups = [] })));
        Assert.Equal("Backup Fail", Judge(Facts(Good with { BackupProblem = "The key is a title." })));
        Assert.Equal("Backup Fail", Judge(Facts(Good with { ChangeLogProblem = "It is off." })));
        Assert.Equal("Backup Fail", Judge(Facts(Good with { Backups = [Good.Backups[0] with { Verified = null }] })));
        Assert.Equal(
            "Backup Fail", Judge(Facts(Good with { Backups = [Good.Backups[0] with { NeedsAttention = true }] })));
    }

    [Theory]
    [InlineData("db0:5432/shop", new string[0], "")]
    [InlineData("db0:5432/shop", new[] { "db0:5432/shop" }, "Tls Fail")]
    [InlineData("https://node0", new[] { "other:5432/reminders" }, "Tls Fail")]
    [InlineData("db0:5432/shop", null, "Tls Unknown")]
    [InlineData("grain storage first", new string[0], "Tls Unknown")]
    public void A_distant_database_without_TLS_fails(string replica, string[]? plain, string expected)
    {
        var facts = Facts(Good with { PlainDatabases = plain });
        SlotView[] slots = [.. facts.Overview!.Slots.Select(slot => slot with { Address = replica })];

        Assert.Equal(expected, Judge(facts with { Overview = facts.Overview with { Slots = slots } }));
    }

    [Fact]
    public void Silos_must_agree_on_the_settings_that_they_have()
    {
        Assert.Equal("", Judge(Facts(Good with { Shared = [new("Streaming:news:Queues", "8")] })));
        Assert.Equal("Agreement Fail", Judge(Facts(Good with { Shared = [Good.Shared![0] with { Value = "2" }] })));
        Assert.Equal("Backup Fail", Judge(Facts(Good with { Shared = [Good.Shared[1] with { Value = "a key" }] })));
    }

    [Fact]
    public void A_degraded_silo_fails()
    {
        var good = Facts(Good);
        var silo = good.Silos[0];

        Assert.Equal("Health Fail", Judge(Facts(Good with { Degradations = ["jobs: It fails."] })));
        Assert.Equal("Health Unknown", Judge(Facts(Good with { Degradations = null })));
        Assert.All(
            [silo with { Health = "joining" }, silo with { Ways = [new(0, null, false)] },
                silo with { Queries = [new("view", 0, FailedKeys: 1, IsFailing: false)] }],
            one => Assert.Equal(
                "Health Fail", Judge(good with { Overview = good.Overview! with { Silos = [one, good.Silos[1]] } })));
    }

    [Fact]
    public void Each_setting_that_the_manual_wants_alike_is_compared()
    {
        string[] elsewhere = ["Slots", "Access", "ClusterSecrets"]; // The start checks the slots; the rest has digests.
        var compared = SharedSettings.Table.Values.SelectMany(one => one.Settings).Concat(elsewhere);

        var wanted = File.ReadLines(Checkout.PathOf("docs", "configuration.md"))
            .Where(line => Regex.IsMatch(line, @"^\| `.*same (value )?on every silo"))
            .Select(line => line.Split('`')[1]);

        Assert.Contains("Shards", wanted);
        Assert.Empty(wanted.Except(compared));
    }

    [Fact]
    public void Zones_disks_clocks_and_healing_are_judged()
    {
        var good = Facts(Good);

        Assert.Equal("Zones Fail", Judge(Facts(Good, "aab")));
        Assert.Equal("", Judge(Facts(Good, "aabbc")));
        Assert.Equal("Replicas Fail, Zones Fail", Judge(Facts(Good, "ab")));
        Assert.Equal("Disks Fail", Judge(Facts(Good, fileBytes: 11 * Gibibyte)));
        Assert.Equal("Clocks Fail", Judge(Facts(Good, skewSeconds: 6)));
        Assert.Equal("Tls Fail", Judge(good with { UsesTls = false }));
        Assert.Equal("Spare Fail", Judge(good with { Overview = good.Overview! with { Heals = false } }));
    }

    [Fact]
    public void Zones_that_differ_only_in_case_get_a_note()
    {
        Assert.Contains("'a' and 'A' count as different zones", MachineChecks.Zones(Facts(Good, "aAb")).Note);
        Assert.Null(MachineChecks.Zones(Facts(Good, "abc")).Note);
    }

    [Theory]
    [InlineData("abcabc", "")]
    [InlineData("abcdde", "Zones Fail")]
    public void Each_team_must_survive_a_zone(string zones, string expected)
    {
        var facts = Facts(Good, zones);
        var status = facts.Status with { Teams = [new(0, [0, 1, 2], 2, 512), new(1, [3, 4, 5], 2, 512)] };

        Assert.Equal(expected, Judge(facts with { Status = status }));
    }

    [Fact]
    public void What_cannot_be_seen_is_unknown_or_a_note_in_checks_that_older_scripts_cannot_skip()
    {
        const string OfSilos = "Secrets Unknown, Access Unknown, Tls Unknown, Backup Unknown, Settings Unknown, " +
            "Agreement Skipped";
        var good = Facts(Good);
        var hidden = new ClusterFacts(good.Status.WithoutPlaces(), good.Overview!.WithoutPlaces(), UsesTls: true);

        Assert.Equal("Zones Unknown", Judge(Facts(Good, "ab?")));
        Assert.Equal(OfSilos, Judge(Facts(setup: null)));
        Assert.Equal($"Spare Unknown, Clocks Unknown, {OfSilos}, Health Skipped", Judge(good with { Overview = null }));
        Assert.Equal($"Zones Unknown, {OfSilos}", Judge(hidden));
        Assert.Empty(hidden.Setups);
        Assert.Contains("Only admins", AgreementChecks.Health(hidden).Note);
        Assert.Contains("instead of --direct", AgreementChecks.Agreement(good with { Overview = null }).Note);
    }

    [Theory]
    [InlineData(1, 2, false, "Pass", "in one region")]
    [InlineData(22, 169, true, "Pass", "up to 169 ms. It survives the loss of any one region. Note: $")]
    [InlineData(22, 169, false, "Pass", "Note: Grains are placed regardless of distance")]
    [InlineData(2, 80, false, "Pass", "Note: The loss of the region of second .* replicas 0, 1")]
    [InlineData(2, 80, true, "Fail", "The loss of the region of second .* replicas 0, 1. Note: $")]
    [InlineData(null, 80, true, "Skipped", "No silo has reported")]
    public void A_region_with_a_majority_fails_only_with_a_setting_that_older_scripts_cannot_have(
        int? second, int third, bool isPlaced, string verdict, string words)
    {
        var facts = Facts(Good with { Shared = [new("Clustering:PlaceGrainsInCallerZone", $"{isPlaced}")] });
        Way[] ways = [.. new double?[] { 0.1, second, third }.Select(
            (trip, slot) => new Way(slot, 1, false) { TripMilliseconds = trip })];
        SiloView[] silos = [facts.Silos[0], facts.Silos[1] with { Ways = ways }];

        var found = RegionCheck.Regions(facts with { Overview = facts.Overview! with { Silos = silos } });

        Assert.Equal(verdict, $"{found.Result}");
        Assert.Matches(words, $"{found.Detail} Note: {found.Note}");
    }

    [Theory]
    [InlineData(new[] { 169.0, 22 }, 23, true)]
    [InlineData(new[] { 1.0, 80 }, 2, false)]
    [InlineData(new[] { 1.0, 80, 80 }, 81, false)]
    [InlineData(new[] { 1.0, 30, 30, 80 }, 31, true)]
    public void The_round_trips_of_a_machine_show_its_nearest_majority(double[] trips, double write, bool survives)
    {
        var found = Client.RegionTrips.Of(trips, syncMs: 1);

        Assert.Equal((write, survives), (found.WriteMs, found.SurvivesLoss));
    }

    private static string Judge(ClusterFacts facts) => string.Join(", ", Checks
        .Where(check => check(facts).Result != Verdict.Pass)
        .Select(check => $"{check.Method.Name} {check(facts).Result}"));

    /// <summary>A cluster with a slot for each letter, a spare that makes no backups, and one more silo.</summary>
    private static ClusterFacts Facts(SiloSetup? setup, string zones = "abc", long fileBytes = 0, int skewSeconds = 0)
    {
        var store = new StoreStatusInfo(fileBytes, 0, FreeBytes: 10 * Gibibyte, default, Guid.Empty, 1);
        var silo = new SiloStatusInfo("address", "name", "Active", null) { ClockOffset = TimeSpan.Zero };
        var status = new ServiceStatus
        {
            ClusterId = Guid.Empty,
            Epoch = 1,
            PrepareQuorum = (zones.Length / 2) + 1,
            AcceptQuorum = (zones.Length / 2) + 1,
            Silos = [silo, silo with { ClockOffset = TimeSpan.FromSeconds(skewSeconds) }],
            Slots =
            [
                .. zones.Select((zone, slot) => new SlotStatusInfo(slot, null, 1, null, 0, 0, [])
                {
                    Store = store with { Zone = zone == '?' ? null : $"{zone}" },
                }),
            ],
        };
        SiloView[] silos =
        [
            new("first", "active", null, []) { Role = "spare", Setup = Good with { Backups = [] } },
            new("second", "active", null, []) { Setup = setup },
        ];
        SlotView[] slots = [.. zones.Select((_, slot) => new SlotView(slot, default, "https://n", null, 1, 0, 0, 0))];
        return new(status, new(1, true, silos, slots, [], [], null, null) { Heals = true, Healing = "State." }, true);
    }
}
