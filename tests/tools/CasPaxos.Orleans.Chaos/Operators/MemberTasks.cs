using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Operators;

/// <summary>The acts that change members. Each leaves two teams with equal shares, and one spare.</summary>
internal sealed class MemberTasks(Site site, ClumsyOperator operating, Random random)
{
    /// <summary>A change then takes some seconds, so that a kill or a second command finds it under way.</summary>
    private const string Rate = "--rate 25";

    private static readonly (string, string, string) WrongSlot = ("--slot ", "--slot 1", "no replica");
    private static readonly Order Cancel = new("cluster drain --cancel");

    private HashSet<string> _expected = [];

    public async Task RunAsync(OperatorAct act)
    {
        var members = await site.ShowAsync();
        _expected = [.. members.Select(static member => member.Address)];

        // The command line knows the nodes of team 0, so they stay.
        var second = members.FindAll(static member => member.Team == "1");
        var chosen = second[random.Next(second.Count)];
        await (act switch
        {
            OperatorAct.Replace => ReplaceAsync(chosen),
            OperatorAct.Resize => ResizeAsync(),
            OperatorAct.Weights => WeighAsync(),
            OperatorAct.Drain => DrainAsync(chosen),
            OperatorAct.Cancel => CancelAsync(),
            OperatorAct.Reshard => ReshardAsync(second),
            OperatorAct.Abort => AbortAsync(chosen),
            OperatorAct.Readdress => ReaddressAsync(chosen),
            OperatorAct.Auto => SwitchHealingAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(act)),
        });
        members = await RequireMembersAsync();
        Expect.That(
            members.Count == 6 && members.TrueForAll(static member => member.Share == "50.0"),
            $"The cluster does not have two equal teams: {string.Join(", ", members)}");
    }

    private async Task<List<ShownMember>> RequireMembersAsync()
    {
        var members = await site.ShowAsync();
        Expect.That(
            _expected.SetEquals(members.Select(static member => member.Address)),
            $"The members should be {string.Join(", ", _expected)}, but are {string.Join(", ", members)}.");
        return members;
    }

    private async Task ReplaceAsync(ShownMember member)
    {
        var spare = await site.FindSpareAsync();
        await operating.RunAsync(
            new($"cluster replace --slot {member.Slot} --with {spare} {Rate}") { Typo = WrongSlot, Done = "is made" });
        _expected.SymmetricExceptWith([member.Address, spare]);
    }

    private async Task AbortAsync(ShownMember member)
    {
        const string NoChange = "(?i)no change";
        var spare = await site.FindSpareAsync();
        await site.Nodes.RunAsync($"cluster replace --slot {member.Slot} --with {spare} --rate 1 --detach");
        await operating.RunAsync(new("cluster abort") { Done = NoChange, Foreign = NoChange });
    }

    private async Task ReaddressAsync(ShownMember member)
    {
        foreach (var address in new[] { member.Address.Replace("127.0.0.1", "localhost"), member.Address })
        {
            await operating.RunAsync(
                new($"cluster readdress --slot {member.Slot} --to {address}") { Typo = WrongSlot });
            await RequireShownAsync(address);
        }
    }

    private async Task SwitchHealingAsync()
    {
        await operating.RunAsync(new("cluster auto pause --for 2h") { Typo = ("2h", "2hh", "2hh") });
        Expect.That((await site.Nodes.RunAsync("cluster auto")).Contains("paused"), "Self-healing is not paused.");
        await operating.RunAsync(new("cluster auto on"));
        Expect.That(!(await site.Nodes.RunAsync("cluster auto")).Contains("paused"), "Self-healing is still paused.");
    }

    private async Task ResizeAsync()
    {
        var spare = await site.FindSpareAsync();
        await operating.RunAsync(
            new($"cluster add --with {spare} {Rate}") { Done = "is made", Foreign = "offers its store to cluster" });
        _expected.Add(spare);
        var slot = (await RequireMembersAsync()).Single(member => member.Address == spare).Slot;
        await operating.RunAsync(
            new($"cluster quorums --prepare 3 --accept 2 {Rate}") { Typo = ("--prepare 3", "--prepare 2", "quorum") });
        await RequireShownAsync("prepare needs 3, accept 2 of 4");
        await operating.RunAsync(
            new($"cluster remove --slot {slot} {Rate}")
            {
                Typo = WrongSlot,
                Done = "no replica",
                Foreign = "no replica",
            });
        _expected.Remove(spare);
    }

    private async Task WeighAsync()
    {
        foreach (var (weights, shown) in new[] { ("2 2 1", "of 5 votes"), ("1 1 1", "of 3 replicas") })
        {
            await operating.RunAsync(
                new($"cluster weights {weights} --accept-risk {Rate}") { Typo = (weights, weights[2..], "weight") });
            await RequireShownAsync(shown);
        }
    }

    private async Task RequireShownAsync(string text)
    {
        var shown = await site.Nodes.RunAsync("cluster show");
        Expect.That(shown.Contains(text) && !shown.Contains("under way"), $"The cluster lacks '{text}': {shown}");
    }

    private async Task DrainAsync(ShownMember member)
    {
        const string Unknown = "'caspaxos cluster auto' lists them";
        var spare = await site.FindSpareAsync();
        await operating.RunAsync(new($"cluster drain {member.Address} {Rate}")
        {
            Typo = (member.Address, member.Address[..^1], Unknown),
            Foreign = Unknown,
        });
        _expected.SymmetricExceptWith([member.Address, spare]);
        await operating.RunAsync(Cancel);
    }

    private async Task CancelAsync()
    {
        await using var drain = site.Nodes.StartCommand("cluster drain --team 1 --rate 1");
        await Eventually.HoldsAsync(() => Task.FromResult(drain.ReadLog().Contains("partitions move")));
        await operating.RunAsync(Cancel);
        Expect.That(await drain.WaitForExitAsync() == 2, $"The cancelled drain says: {drain.ReadLog()}");
    }

    private async Task ReshardAsync(List<ShownMember> team)
    {
        await operating.RunAsync(
            new($"cluster drain --team 1 {Rate}") { Typo = ("team 1", "team 11", "only 0, 1"), Foreign = "only 0" });
        _expected.ExceptWith(team.Select(static member => member.Address));
        await RequireMembersAsync();
        await operating.RunAsync(Cancel);
        await operating.RunAsync(
            new($"cluster grow --to 6 {Rate}") { Typo = ("--to 6", "--to 5", "Use 3 or 6"), Foreign = "Use 4 or 7" });
        _expected.UnionWith((await site.ShowAsync()).Where(static one => one.Team == "1").Select(one => one.Address));
    }
}
