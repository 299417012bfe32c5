using CasPaxos.Orleans;
using CasPaxos.Registers.Databases;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

public sealed class StatusScreenTests
{
    [Fact]
    public void A_cluster_that_is_well_gets_no_advice()
    {
        var lines = Show(lacksQuorum: false, warnings: [], null, null, null);

        Assert.Equal("OK: 3 of 3 replicas serve. Reads and writes work.", lines[0]);
        Assert.DoesNotContain(lines, line => line.StartsWith("What to do", StringComparison.Ordinal));
    }

    [Fact]
    public void A_warning_comes_before_the_tables()
    {
        var lines = Show(lacksQuorum: false, ["Replica 2: Its disk is almost full."], null, null, null);

        Assert.StartsWith("NEEDS ATTENTION: 3 of 3", lines[0]);
        Assert.Equal("Warning: Replica 2: Its disk is almost full.", lines[3]);
    }

    [Fact]
    public void Without_a_quorum_it_does_not_advise_a_replacement_which_needs_one()
    {
        var text = string.Join('\n', Show(lacksQuorum: true, warnings: [], null, "Replica 1, db1: gone.", "gone too."));

        Assert.StartsWith("NO QUORUM: 1 of 3 replicas serve.\n", text);
        Assert.Contains("Replica 1 does not serve: db1: gone.\nReplica 2 does not serve: gone too.", text);
        Assert.Contains("docs/runbooks/team-down.md", text);
        Assert.DoesNotMatch("cluster replace|confirm-promotion", text);
    }

    [Theory]
    [InlineData("gone.", false)]
    [InlineData(DatabaseFailures.HowToRefill, true)]
    public void A_promotion_is_to_be_confirmed_only_if_no_restart_brings_the_quorum_back(string other, bool isAdvised)
    {
        var lines = Show(lacksQuorum: true, warnings: [], null, DatabaseFailures.HowToRefill, other);

        Assert.Equal(isAdvised, lines.Contains("caspaxos cluster confirm-promotion --replica 1"));
    }

    [Fact]
    public void A_full_node_is_reported_as_its_runbook_shows()
    {
        var shown = File.ReadLines(Checkout.PathOf("docs", "runbooks", "disk-full.md"))
            .Single(line => line.StartsWith("Replica 2 (", StringComparison.Ordinal));

        Assert.Contains(shown, Show(lacksQuorum: false, warnings: [], null, null, shown));
    }

    private static string[] Show(bool lacksQuorum, string[] warnings, params string?[] problems)
    {
        var status = new ServiceStatus
        {
            ClusterId = Guid.Empty,
            Epoch = 1,
            PrepareQuorum = 2,
            AcceptQuorum = 2,
            Silos = [],
            Slots = [.. problems.Select((problem, slot) => new SlotStatusInfo(slot, problem, 1, null, 0, 7, []))],
        };
        return [.. StatusScreen.Lines(status, warnings, lacksQuorum)];
    }
}
