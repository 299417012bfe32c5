using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>Only a silo that objects holds a change up, and only for a limited time.</summary>
public sealed class RollCallTests
{
    private readonly Configuration _first = Configuration.Majority(
        Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);

    private readonly ManualClock _time = new(DateTimeOffset.UtcNow);
    private readonly List<string> _notes = [];
    private readonly RegisterClient _registers;
    private readonly RollCallQuestion _question;

    public RollCallTests()
    {
        _registers = new(
            _first,
            [.. _first.Incarnations.Select(member => new MemoryAcceptor(member, _first))],
            options: new()
            {
                Timeout = TimeSpan.FromMinutes(2),
                Proposer = new() { PhaseTimeout = TimeSpan.FromMinutes(1) },
            },
            time: _time);
        _question = RollCallQuestion.Of(_first.BeginChange(new Member(Guid.NewGuid(), "db3"), 1), _time.GetUtcNow());
    }

    [Fact]
    public async Task A_silo_that_objects_is_named_and_blocks_no_later_call_after_it_has_died()
    {
        var call = await BeginAsync(_question);
        await TellAsync("slow", new("slow", Problem: null));
        await TellAsync("shop-7", new("shop-7", "cannot use db3."));

        var refusal = await Assert.ThrowsAsync<ClusterException>(() => EndAsync(call));
        await EndAsync(await BeginAsync(_question with { Id = Guid.NewGuid() }));

        Assert.StartsWith("Silo shop-7 cannot use db3. These silos object too: slow.", refusal.Message);
    }

    [Fact]
    public async Task A_call_waits_for_a_silo_that_is_still_trying()
    {
        var call = await BeginAsync(_question);
        await TellAsync("slow", new("slow", Problem: null));

        await AdvanceAsync(call, TimeSpan.FromSeconds(10));
        Assert.False(call.IsCompleted);
        await TellAsync("slow", objection: null);

        await EndAsync(call);
    }

    [Fact]
    public async Task A_call_does_not_take_the_answers_about_another_change_for_its_own()
    {
        var first = await BeginAsync(_question);
        var second = await BeginAsync(_question with { Id = Guid.NewGuid(), Address = "db4" });

        await Assert.ThrowsAsync<ClusterException>(() => EndAsync(first));
        await EndAsync(second);
    }

    [Fact]
    public void Silos_that_are_still_trying_never_take_the_room_of_one_with_a_problem()
    {
        var question = Enumerable.Range(0, 100).Aggregate(
            _question, static (so, silo) => so.With($"{silo}", new($"{silo}", Problem: null)) ?? so);

        Assert.Equal("z", question.With("z", new("z", "cannot."))!.Objections[0].Silo);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public async Task A_silo_objects_to_a_removal_only_if_it_cannot_use_a_member_that_stays(int unusable, bool objects)
    {
        var removal = RollCallQuestion.Of(_first.BeginChange(removed: 0), _time.GetUtcNow());

        var objection = await TryAsync(removal, unusable);

        Assert.Equal(objects ? new("silo", "would have no quorum after the change. No.") : null, objection);
    }

    [Theory]
    [InlineData(1, true, true)]
    [InlineData(0, true, false)]
    [InlineData(1, false, false)]
    public async Task A_silo_that_lacks_the_new_member_only_warns_if_the_others_are_a_quorum(
        int unusable, bool hasVotes, bool keepsQuorum)
    {
        var objection = await TryAsync(hasVotes ? _question : _question with { JoiningVotes = null }, unusable);

        Assert.StartsWith("cannot use db3.", objection!.Problem);
        Assert.Equal(keepsQuorum, objection.KeepsQuorum);
    }

    [Fact]
    public async Task Warnings_hold_nothing_up_and_hide_no_objection()
    {
        var call = await BeginAsync(_question);
        await TellAsync("a", new("a", "cannot use db3.", KeepsQuorum: true));
        await EndAsync(call);
        Assert.StartsWith("Warning: silo a cannot use db3.", _notes[^1]);

        call = await BeginAsync(_question with { Id = Guid.NewGuid() });
        for (var silo = 0; silo < 20; silo++)
        {
            await TellAsync($"{silo}", new($"{silo}", "cannot use db3.", KeepsQuorum: true));
        }

        await TellAsync("z", new("z", Problem: null));
        var refusal = await Assert.ThrowsAsync<ClusterException>(() => EndAsync(call));
        Assert.StartsWith("Silo z has had no answer from the members after the change. Give", refusal.Message);
    }

    /// <summary>The asker reaches a copy in place of one replica, so that one lacks the question (rule R1).</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_silo_finds_the_question_about_a_rejoin_in_its_first_turn(int copied)
    {
        var stores = _first.Incarnations.Select(member => new MemoryAcceptor(member, _first)).ToList();
        var asker = new RegisterClient(
            _first,
            [.. stores.Select((store, slot) => slot == copied ? new MissingAcceptor("A copy.") : (IAcceptor)store)],
            time: _time);
        await RollCallQuestion.In(asker).UpdateAsync(_ => _question, default);
        var answers = 0;

        await new RollCallWatch(hasRejoins: true).PeekAsync(
            _first.Epoch,
            [.. stores.Select((store, slot) => new OpenedSlot(store, _first.Incarnations[slot], true, null!))],
            () => Task.FromResult(answers++),
            default);

        Assert.Equal(1, answers);
    }

    private Task<Objection?> TryAsync(RollCallQuestion question, int unusable)
    {
        var slots = _first.Incarnations.Select((member, slot) => new OpenedSlot(
            new MemoryAcceptor(), member, true, _ => Task.FromResult(new SlotStatus(slot == unusable ? "No." : null))));
        return RollCallTrial.FindObjectionAsync("silo", question, [.. slots], static _ => null, default);
    }

    /// <summary>Returns the call when its question is in the register.</summary>
    private async Task<Task> BeginAsync(RollCallQuestion question)
    {
        var call = new RollCall(_notes.Add).AskAsync(_registers, question, default);
        while ((await RollCallQuestion.In(_registers).ReadAsync(default)).Value?.Id != question.Id)
        {
            await Task.Yield();
        }

        return call;
    }

    private Task<RollCallQuestion?> TellAsync(string silo, Objection? objection) =>
        RollCallQuestion.In(_registers).UpdateAsync(found => found!.With(silo, objection), default);

    private async Task EndAsync(Task call)
    {
        await AdvanceAsync(call, TimeSpan.FromDays(1));
        await call;
    }

    private async Task AdvanceAsync(Task call, TimeSpan most)
    {
        for (var end = _time.GetUtcNow() + most; !call.IsCompleted && _time.GetUtcNow() < end;)
        {
            _time.Advance(TimeSpan.FromMilliseconds(250));
            await Task.Delay(1);
        }
    }
}
