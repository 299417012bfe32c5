using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Proposers;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

// What operators see and may repeat, and how clients learn of it.
public sealed partial class MembershipChangesTests
{
    private static readonly MemberChange Shrink = new(Removed: 0) { By = "ada", Reason = "too many" };

    [Fact]
    public async Task The_history_says_who_has_done_what_and_why()
    {
        var changes = new MembershipChanges(await FillAsync(), new MembershipOptions { PageSize = 7 });

        var begun = await changes.Commands.BeginAsync(Shrink, null, onlyCheck: false, default);
        await changes.Commands.AbortAsync("bob", "not today", default);
        await changes.Commands.BeginAsync(Shrink, null, onlyCheck: false, default);
        var after = await changes.FinishAsync(progress: null, default);

        Assert.Equal(Registers, begun.Change!.Total);
        Assert.Equal(
            ["2 ada begun too many", "3 bob taken back not today", "4 ada begun too many", "5 ada finished "],
            after.History.Select(one => $"{one.Epoch} {one.By} {one.What.Split(':')[0]} {one.Reason}"));
    }

    [Fact]
    public async Task People_read_of_a_replica_that_leaves_and_the_history_keeps_the_word_that_0_8_looks_for()
    {
        var changes = new MembershipChanges(await FillAsync(), new MembershipOptions());

        var begun = await changes.Commands.BeginAsync(Shrink, null, onlyCheck: false, default);

        Assert.StartsWith($"replica {Shrink.Removed} (", MemberCommands.Describe(begun));
        Assert.StartsWith($"begun: slot {Shrink.Removed} (", begun.History[^1].What);
    }

    [Fact]
    public async Task Weights_need_consent_and_then_keep_every_register()
    {
        var changes = new MembershipChanges(await FillAsync(), new MembershipOptions());
        var heavy = new MemberChange { Weights = [1, 1, 3], AcceptRisk = true };

        Assert.Contains("--accept-risk", await RefusalAsync(heavy with { AcceptRisk = false }));
        var begun = await changes.Commands.BeginAsync(heavy, null, onlyCheck: false, default);
        var repeated = await changes.Commands.BeginAsync(heavy, null, onlyCheck: false, default);
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => changes.Commands.BeginAsync(heavy with { Weights = [1, 3, 1] }, null, onlyCheck: false, default));
        var after = await changes.FinishAsync(progress: null, default);
        _lost.UnionWith(_first.Incarnations[..2]);

        Assert.Equal((2, begun.Change!.Id), (begun.Configuration.Epoch, repeated.Change!.Id));
        Assert.Equal([1, 1, 3], ClusterMembers.Of(after).Members.Select(member => member.Weight));
        Assert.Equal(
            Registers, (await NewClient(from: after.Configuration).ListAsync(new ListQuery(""))).Registers.Count);

        async Task<string> RefusalAsync(MemberChange change) => (await Assert.ThrowsAsync<MemberRefusedException>(
            () => changes.Commands.BeginAsync(change, null, onlyCheck: false, default))).Message;
    }

    [Theory]
    [InlineData('a', 64, 64)]
    [InlineData('\u0001', 8, 20)] // Six bytes in JSON.
    public async Task A_long_history_loses_its_oldest_events_and_blocks_no_change(char letter, int least, int most)
    {
        var changes = new MembershipChanges(NewClient(), new MembershipOptions());
        var reason = new string(letter, 50_000);

        for (var change = 0; change < 40; change++)
        {
            await changes.Commands.BeginAsync(Shrink with { Reason = reason }, null, onlyCheck: false, default);
            await changes.Commands.AbortAsync("bob", reason, default);
        }

        var history = (await changes.ReadAsync(default)).History;
        Assert.InRange(history.Length, least, most);
        Assert.Equal(81, history[^1].Epoch);
    }

    [Fact]
    public async Task The_same_change_may_be_asked_for_again_but_no_other_one_and_none_of_an_old_epoch() // T-M8
    {
        var changes = new MembershipChanges(NewClient(), new MembershipOptions());
        Task<ConfigurationRecord> BeginAsync(MemberChange change) =>
            changes.Commands.BeginAsync(change, null, false, default);

        var (first, again) = (await BeginAsync(Shrink), await BeginAsync(Shrink));
        await Assert.ThrowsAsync<InvalidOperationException>(() => BeginAsync(Shrink with { Removed = 1 }));
        await changes.FinishAsync(progress: null, default);

        Assert.Equal(first.Change, again.Change);
        await Assert.ThrowsAsync<ArgumentException>(() => BeginAsync(Shrink));
        await Assert.ThrowsAsync<InvalidOperationException>(() => BeginAsync(new(Removed: 1) { IfEpoch = 1 }));
    }

    [Fact]
    public async Task A_change_after_which_too_few_slots_could_list_is_refused()
    {
        var changes = new MembershipChanges(NewClient(), new MembershipOptions());
        await changes.WriteAsync(record => new(record.Configuration.Readdress(2, "grain storage s")), default);

        var refusal = await Assert.ThrowsAsync<MemberRefusedException>(
            () => changes.Commands.BeginAsync(
                new() { PrepareQuorum = 3, AcceptQuorum = 1 }, null, onlyCheck: true, default));

        Assert.Contains("never be changed again", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Whoever_continues_a_change_keeps_its_rate_and_tells_the_member_that_leaves()
    {
        await new MembershipChanges(await FillAsync(), new MembershipOptions())
            .Commands.BeginAsync(Shrink with { RegistersPerSecond = 30 }, null, onlyCheck: false, default);
        var steps = new List<long?>();

        await new MembershipChanges(NewClient(), new MembershipOptions())
            .FinishAsync(new Immediately(record => steps.Add(record.Change?.Rewritten)), default);

        Assert.Equal([0, 1, 31, null], steps);
        Assert.Equal(3, (await _acceptors[_first.Incarnations[0]].ConfigureAsync(_first, default))!.Epoch);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(1000)]
    public async Task A_change_that_is_repeated_with_a_rate_limits_all_who_work_on_it(int? first)
    {
        var commands = new MembershipChanges(await FillAsync(), new MembershipOptions()).Commands;
        await commands.BeginAsync(Shrink with { RegistersPerSecond = first }, null, onlyCheck: false, default);
        await commands.BeginAsync(Shrink with { RegistersPerSecond = 30 }, null, onlyCheck: false, default);
        await commands.BeginAsync(Shrink with { RegistersPerSecond = 500 }, null, onlyCheck: true, default);
        await commands.BeginAsync(Shrink, null, onlyCheck: false, default);
        var steps = new List<long?>();

        await new MembershipChanges(NewClient(), new MembershipOptions())
            .FinishAsync(new Immediately(record => steps.Add(record.Change?.Rewritten)), default);

        Assert.Equal([0, 1, 31, null], steps);
    }

    [Fact]
    public async Task A_rate_that_comes_too_late_neither_revives_its_change_nor_slows_the_next()
    {
        var changes = new MembershipChanges(await FillAsync(), new MembershipOptions());
        var first = await changes.Commands.BeginAsync(Shrink, null, onlyCheck: false, default);
        await changes.WriteAsync(static record => new(record.Configuration.Abort()), default);
        var ended = await changes.Commands.SetRateAsync(first, 30, default);
        var next = await changes.Commands.BeginAsync(Shrink, null, onlyCheck: false, default);

        await changes.Commands.SetRateAsync(first, 30, default);

        Assert.Equal(first.Change, ended.Change);
        Assert.Equal(next.Change, (await changes.ReadAsync(default)).Change);
    }

    [Fact]
    public async Task A_member_that_hangs_does_not_keep_a_client_from_the_next_epoch() // T-M9
    {
        var acceptors = _first.Incarnations.Select(member => _acceptors[member]).ToList();
        var client = new RegisterClient(_first, [acceptors[0], acceptors[1], new Hanging()]);

        foreach (var next in new[] { _first.BeginChange(), _first.BeginChange().Abort() })
        {
            await acceptors[0].ConfigureAsync(next, default);
            _ = client.Configurations.LearnAsync(next.Epoch);

            await Wait.UntilAsync(() => client.Configuration.Epoch == next.Epoch);
        }
    }

    [Fact]
    public async Task A_client_without_operations_follows_the_changes()
    {
        var time = new ManualClock();
        var idle = new RegisterClient(_first, [.. _first.Incarnations.Select(one => _acceptors[one])], time: time);
        using var following = idle.Configurations.Follow();
        await new MembershipChanges(NewClient(), new MembershipOptions())
            .Commands.BeginAsync(Shrink, null, false, default);

        time.Advance(ConfigurationSource.FollowInterval);

        await Wait.UntilAsync(() => idle.Configuration.Epoch == 2);
    }

    private async Task<RegisterClient> FillAsync()
    {
        var user = NewClient();
        await Task.WhenAll(Enumerable.Range(0, Registers).Select(i => user.IncrementAsync(new RegisterKey($"r{i}"))));
        await Wait.UntilAsync(() => _acceptors.Values.All(acceptor => acceptor.Count == Registers));
        return user;
    }

    private sealed class Hanging : IAcceptor
    {
        public Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
            new TaskCompletionSource<IReadOnlyList<AcceptorReply>>().Task;

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            new TaskCompletionSource<ScanPage>().Task;

        public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
            new TaskCompletionSource<Configuration?>().Task;
    }
}
