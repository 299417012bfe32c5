using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Registers.Tests;

/// <summary>A drain of nine nodes in three teams is left, repeated or cancelled after each step (rule P13).</summary>
public sealed class DrainRequestTests
{
    private static readonly string[] Nodes = [.. Enumerable.Range(0, 9).Select(static node => $"n{node}")];

    private ConfigurationRecord _record = new(MapChanges.Plan(Guid.NewGuid(), [.. Nodes.Select(Join)], teams: 3));
    private HealingRecord _wishes = new();

    private Configuration Now => _record.Configuration;

    private string Members => string.Join(' ', Now.After.ToList().Select(slot => Now.Members[slot].Address).Order());

    [Theory]
    [InlineData(0, false, "n3 n4 n5 n6 n7 n8")]
    [InlineData(0, true, "n3 n4 n5 n6 n7 n8")]
    [InlineData(1, false, "n0 n1 n2 n6 n7 n8")]
    [InlineData(1, true, "n0 n1 n2 n6 n7 n8")]
    public void Exactly_the_named_nodes_leave_however_often_a_drain_is_repeated(int team, bool repeats, string left)
    {
        Drain(team);
        while (Step())
        {
            if (repeats)
            {
                Drain(team);
            }
        }

        Assert.Equal((left, 3), (Members, _wishes.Draining.Count));
    }

    [Fact]
    public void After_a_cancellation_in_any_phase_no_further_node_leaves_and_the_shares_are_equal()
    {
        Drain(team: 0);
        var phases = new List<ConfigurationRecord> { _record };
        while (Step())
        {
            phases.Add(_record);
        }

        _wishes = DrainRequest.Cancel(_wishes);
        Assert.Equal(11, phases.Count);
        foreach (var phase in phases)
        {
            var before = (phase.Change is null ? phase : phase.Abort()).Configuration;
            _record = phase;
            Settle();

            Assert.Equal(before.Incarnations.ToList(), Now.Incarnations.ToList());
            Assert.All(Now.Map!.Teams, team => Assert.True(Now.Map.CountOf(team.Number) >= 4096 / Now.Teams.Length));
            Assert.True(phase.Change is null || before.Map!.Layout == Now.Map.Layout, "Partitions have moved in vain.");
        }
    }

    [Fact]
    public void A_new_team_with_the_number_of_a_drained_one_stays_until_it_is_named()
    {
        Drain(team: 1);
        Settle();
        _record = new(Now.AddTeams([[Join("x"), Join("y"), Join("z")]]));

        Settle();
        Assert.EndsWith("x y z", Members, StringComparison.Ordinal);
        Drain(team: 1);
        Settle();
        Assert.Equal("n0 n1 n2 n6 n7 n8", Members);
    }

    [Theory]
    [InlineData("", 9)]
    [InlineData("\"n3\"", 6)]
    public void The_marks_of_release_0_4_count_only_if_it_has_recorded_the_nodes_too(string draining, int members)
    {
        _record = new(Now.MarkLeaving([1]));
        _wishes = HealingRecord.Decode(System.Text.Encoding.UTF8.GetBytes($"{{\"draining\":[{draining}]}}"));

        Settle();

        Assert.Equal(members, Now.Slots);
    }

    private static Member Join(string address) => new(Guid.NewGuid(), address);

    private void Drain(int team) =>
        _wishes = HealingRecord.Decode(Documents.Write(new DrainRequest([], [team]).AddTo(_wishes, View())));

    private HealingView View() => new(
        _record,
        [.. Now.All.ToList().Select(static slot => new MemberReport(slot, true, Serves: true) { IsWell = true })],
        [.. Nodes.Select(static node => new EmptyNode(node, node, FreeBytes: 1000, IsSpare: true))]);

    private void Settle() => Assert.Contains(false, Enumerable.Range(0, 50).Select(_ => Step()));

    /// <returns>False if the cluster is at rest.</returns>
    private bool Step()
    {
        var step = Now.IsJoint
            ? Drains.FindTakeBack(_record, _wishes.ToWishes())
            : Growth.Plan(View(), _wishes.ToWishes(), mayShareMachine: true);
        var next = step switch
        {
            null => Now.IsJoint ? Now.Finish(default) : null,
            HealingStep.TakeBack => Now.Abort(),
            HealingStep.Mark mark => Now.MarkLeaving(mark.Leaving),
            HealingStep.HandOver handOver => Now.BeginHandOver(handOver.Takers),
            HealingStep.Dissolve dissolve => Now.Dissolve(dissolve.Teams),
            HealingStep.Replace replace => Now.BeginChange(Join(replace.Address), replace.Slot),
            HealingStep.Clean => Now.MarkClean([0, 1, 2]),
            _ => throw new InvalidOperationException(step.Why),
        };
        if (next is not null)
        {
            _record = new ConfigurationRecord(next, next.IsJoint ? new(Guid.NewGuid(), "ada") : null)
                .After(_record, new(next.Epoch, default, "ada", "a step", step?.Why));
        }

        return next is not null;
    }
}
