using System.Text;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Registers;

namespace CasPaxos.Client.Tests;

/// <summary>For which silos an undo and the forgetting of a grain wait.</summary>
public sealed class RunningSilosTests
{
    private static readonly DateTime Now = new(2030, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    [Fact]
    public void A_silo_that_is_shutting_down_counts_and_a_dead_one_does_not() => Assert.Equal(
        ["1@1", "2@1"],
        Find(Cluster("blue", Now, ("1@1", SiloStatus.ShuttingDown), ("2@1", SiloStatus.Stopping),
            ("3@1", SiloStatus.Dead))));

    [Fact]
    public void A_killed_silo_does_not_count_when_one_of_another_cluster_has_its_address() => Assert.Equal(
        ["1@2", "2@1"],
        Find(
            Cluster("blue", Now, ("1@1", SiloStatus.Active), ("2@1", SiloStatus.Active)),
            Cluster("green", Now, ("1@2", SiloStatus.Active))));

    [Theory]
    [InlineData(-14, 0, true)]
    [InlineData(-16, 0, false)]
    [InlineData(-60, -60, true)] // The clock of this machine is ahead.
    [InlineData(0, 60, true)] // That of the other cluster is.
    public void A_cluster_has_ended_only_if_two_clocks_say_that_its_heartbeats_are_old(
        int minutesOfBlue, int minutesOfGreen, bool counts) => Assert.Equal(
        counts ? ["1@1", "2@1"] : ["2@1"],
        Find(
            Cluster("blue", Now.AddMinutes(minutesOfBlue), ("1@1", SiloStatus.Active)),
            Cluster("green", Now.AddMinutes(minutesOfGreen), ("2@1", SiloStatus.Active))));

    private static List<string> Find(params List<ListedRegister>[] clusters) =>
        RunningSilos.In([.. clusters.SelectMany(static one => one)], Now).ConvertAll(static silo => silo.Split(':')[1]);

    private static List<ListedRegister> Cluster(
        string id, DateTime heartbeat, params (string Port, SiloStatus Status)[] silos)
    {
        var keys = new MembershipKeys("shop", id);
        var rows = silos.Select(static one =>
            new MembershipRow { Silo = $"10.0.0.1:{one.Port}", Status = one.Status, WrittenAt = 1 }).ToList();
        return
        [
            Register(keys.Table, (MembershipRecord.Empty with { Version = 1, Rows = [.. rows] }).Encode()),
            .. rows.Select(row => Register(keys.AliveOf(row.Address), Encoding.ASCII.GetBytes($"{heartbeat:O}"))),
        ];
    }

    private static ListedRegister Register(RegisterKey key, byte[] value) =>
        new(key, new ETag(Guid.NewGuid(), 1)) { Value = value };
}
