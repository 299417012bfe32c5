using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Registers.Tests;

/// <summary>Members of a cluster are replaced while clients use it (rule 18).</summary>
public sealed partial class MembershipChangesTests
{
    private const int Registers = 40;

    private readonly Dictionary<Guid, MemoryAcceptor> _acceptors = [];
    private readonly HashSet<Guid> _lost = [];
    private readonly Configuration _first;
    private Guid? _unlisting; // The scans of this member fail.
    private int _lateScans; // So many scans of that member fail; 0 for all.
    private bool _isHeavy; // An accept of register "r" takes longer than a phase may.
    private Guid? _garbling; // This member lists the row of register "r" with a damaged key.

    public MembershipChangesTests()
    {
        Guid[] members = [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()];
        _first = Configuration.Majority(Guid.NewGuid(), 1, members);
        foreach (var member in members)
        {
            _acceptors.Add(member, new MemoryAcceptor(member, _first));
        }
    }

    [Fact]
    public async Task Every_member_is_replaced_while_other_clients_count_and_nothing_is_lost()
    {
        var users = Enumerable.Range(0, 4).Select(_ => NewClient()).ToList();
        using var stop = new CancellationTokenSource();
        var passes = new int[users.Count];
        var counting = users.Select((user, number) => CountAsync(user, number, passes, stop.Token)).ToList();

        for (var change = 0; change < 6; change++)
        {
            var changes = new MembershipChanges(
                NewClient(from: users[0].Configuration), new MembershipOptions { PageSize = 7 });
            var oldest = (await changes.ReadAsync(default)).Configuration.Members
                .Select((member, slot) => (member, slot))
                .Where(one => one.member != default)
                .MinBy(one => one.member.Since);
            lock (_acceptors)
            {
                _lost.Add(oldest.member.Incarnation);
            }

            await changes.WriteAsync(record => record.Begin(Change(), NewMember(), oldest.slot), default);
            var after = await changes.FinishAsync(progress: null, default);
            Assert.Null(after.Change);
            Assert.DoesNotContain(oldest.member.Incarnation, after.Configuration.Incarnations);

            // The members that leave are lost here. A client that missed three such changes would know nobody.
            var epoch = after.Configuration.Epoch;
            await Wait.UntilAsync(() => counting.Exists(count => count.IsCompleted)
                || users.TrueForAll(user => user.Configuration.Epoch == epoch));
            Assert.All(counting, count => Assert.False(count.IsCompleted, count.Exception?.ToString()));
        }

        await stop.CancelAsync();
        var counted = await Task.WhenAll(counting);
        var reader = users[0];
        for (var i = 0; i < Registers; i++)
        {
            var expected = counted.Sum(counts => counts[i]);
            Assert.Equal(expected, CountIn(await reader.GetAsync(new RegisterKey($"r{i}"))));
            Assert.True(expected > 0);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_change_is_continued_by_any_process_and_two_do_no_harm()
    {
        var user = NewClient();
        await Task.WhenAll(Enumerable.Range(0, Registers)
            .Select(i => user.IncrementAsync(new RegisterKey($"r{i}"), 1)));
        var options = new MembershipOptions { PageSize = 3, Parallel = 1 };
        var member = NewMember();
        await new MembershipChanges(user, options).WriteAsync(
            record => record.Begin(Change(), member, removed: 0), default);

        // Each process stops at some step, and the last two work at the same time.
        for (var steps = 1; steps < 5; steps++)
        {
            using var dies = new CancellationTokenSource();
            var left = steps;
            var progress = new Immediately(_ =>
            {
                if (left-- == 0)
                {
                    dies.Cancel();
                }
            });
            await Assert.ThrowsAnyAsync<OperationCanceledException>(
                () => new MembershipChanges(NewClient(), options).FinishAsync(progress, dies.Token));
        }

        var ends = await Task.WhenAll(Enumerable.Range(0, 2).Select(
            _ => new MembershipChanges(NewClient(), options).FinishAsync(progress: null, default)));

        Assert.All(ends, end => Assert.Equal((null, 3L), (end.Change, end.Configuration.Epoch)));
        Assert.Equal(1 + Registers, _acceptors[member.Incarnation].Count); // With the configuration register.
    }

    [Fact]
    public async Task A_change_that_is_taken_back_leaves_the_members_as_they_were()
    {
        var user = NewClient();
        await user.IncrementAsync(new RegisterKey("r"), 5);
        var changes = new MembershipChanges(NewClient(), new MembershipOptions());
        await changes.WriteAsync(record => record.Begin(Change(), NewMember(), removed: 0), default);

        Assert.Equal(5, CountIn(await user.GetAsync(new RegisterKey("r"))));
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => changes.WriteAsync(record => record.Begin(Change(), NewMember()), default));
        var after = await changes.WriteAsync(static record => record.Abort(), default);

        Assert.Equal(_first.Members.ToList(), after.Configuration.Members.Take(3));
        Assert.Equal(6, CountIn(await user.IncrementAsync(new RegisterKey("r"), 1)));
        Assert.Equal(after.Configuration.Epoch, user.Configuration.Epoch);
    }

    [Fact]
    public async Task Without_a_quorum_of_the_old_members_a_change_waits_and_goes_on_later()
    {
        var options = new MembershipOptions { TriesMax = 1 };
        var changes = new MembershipChanges(NewClient(), options);
        var impatient = new MembershipChanges(NewClient(TimeSpan.FromMilliseconds(300)), options);
        await changes.WriteAsync(record => record.Begin(Change(), NewMember(), removed: 0), default);
        _lost.UnionWith([_first.Incarnations[0], _first.Incarnations[1]]);

        await Assert.ThrowsAnyAsync<RegisterException>(() => impatient.FinishAsync(progress: null, default));
        _lost.Remove(_first.Incarnations[1]);

        Assert.Equal(3, (await changes.FinishAsync(progress: null, default)).Configuration.Epoch);
    }

    [Fact]
    public async Task A_member_that_is_late_once_fails_no_change()
    {
        var changes = new MembershipChanges(NewClient(), new MembershipOptions());
        await changes.WriteAsync(record => record.Begin(Change(), NewMember(), removed: 0), default);
        _lost.Add(_first.Incarnations[0]);
        (_unlisting, _lateScans) = (_first.Incarnations[1], 1);

        Assert.Null((await changes.FinishAsync(progress: null, default)).Change);
        Assert.Null(_unlisting);
    }

    [Fact]
    public async Task A_value_that_takes_longer_than_a_phase_is_copied()
    {
        var changes = new MembershipChanges(NewClient(), new MembershipOptions());
        await NewClient().IncrementAsync(new RegisterKey("r"), 5);
        await changes.WriteAsync(record => record.Begin(Change(), NewMember(), removed: 0), default);
        _lost.Add(_first.Incarnations[0]);
        _isHeavy = true;

        Assert.Null((await changes.FinishAsync(progress: null, default)).Change);
    }

    // T-M6, rule M12
    [Fact]
    public async Task Lost_members_stay_members_so_that_a_minority_never_serves()
    {
        var (user, key) = (NewClient(), new RegisterKey("r"));
        var changes = new MembershipChanges(user, new MembershipOptions());
        _lost.Add(_first.Incarnations[0]);
        await user.IncrementAsync(key, 1);
        await user.EraseDeletedAsync("", TimeSpan.Zero);
        var after = await changes.FinishAsync(progress: null, default); // What every silo may do by itself.

        _lost.Add(_first.Incarnations[1]);
        var alone = await NewClient(TimeSpan.FromMilliseconds(100), after.Configuration).IncrementAsync(key, 1);

        Assert.True(after.Configuration.IsSameAs(_first));
        Assert.IsType<Outcome.Unavailable>(alone);
    }

    // Rule M15
    [Fact]
    public async Task A_damaged_key_in_the_list_of_one_member_hides_no_register()
    {
        _lost.Add(_first.Incarnations[1]);
        await NewClient().IncrementAsync(new RegisterKey("r"), 5);
        _lost.Clear();
        _garbling = _first.Incarnations[0];

        var changes = new MembershipChanges(NewClient(), new MembershipOptions());
        await changes.WriteAsync(record => record.Begin(Change(), NewMember(), removed: 2), default);
        _unlisting = _first.Incarnations[2]; // It has the only intact copy.
        await Assert.ThrowsAsync<InvalidOperationException>(() => changes.FinishAsync(progress: null, default));
        _unlisting = null;
        await changes.FinishAsync(progress: null, default);
        _lost.Add(_first.Incarnations[0]);

        Assert.Equal(5, CountIn(await NewClient().GetAsync(new RegisterKey("r"))));
    }

    // Rule M13
    [Fact]
    public async Task A_store_with_the_number_of_a_former_member_is_not_taken_for_it()
    {
        var (sleeper, user, key) = (NewClient(), NewClient(), new RegisterKey("r"));
        await sleeper.IncrementAsync(key, 1);
        var changes = new MembershipChanges(user, new MembershipOptions());
        foreach (var slot in new[] { 0, 1 })
        {
            await changes.WriteAsync(record => record.Begin(Change(), NewMember(), slot), default);
            await changes.FinishAsync(progress: null, default);
        }

        await user.IncrementAsync(key, 1);
        _lost.Add(_first.Incarnations[2]); // Every quorum now needs the new slot 0.

        Assert.Equal(2, CountIn(await sleeper.GetAsync(key)));
        Assert.NotNull(sleeper.Configurations.Stripes[0].Find(user.Configuration, slot: 0));
        Assert.Null(sleeper.Configurations.Stripes[0].Find(_first, slot: 0));
    }

    private static long CountIn(Outcome outcome) => long.Parse(
        Assert.IsType<Outcome.Applied>(outcome).Current.Payload.Span, CultureInfo.InvariantCulture);

    private static ChangeProgress Change() => new(Guid.NewGuid(), "a test");

    private Member NewMember()
    {
        var incarnation = Guid.NewGuid();
        lock (_acceptors)
        {
            _acceptors.Add(incarnation, new MemoryAcceptor(incarnation));
        }

        return new Member(incarnation);
    }

    private RegisterClient NewClient(TimeSpan? timeout = null, Configuration? from = null) => new(
        from ?? _first,
        stripes: 1,
        (configuration, _) => [.. configuration.Members.Select((member, slot) =>
            configuration.All.Contains(slot) ? new Link(this, member.Incarnation) : null)],
        static _ => 0,
        options: new RegisterClientOptions { Timeout = timeout ?? TimeSpan.FromSeconds(30) });

    /// <summary>
    /// Increments one register after the other. Returns how often each increment was acknowledged. Nobody runs far
    /// ahead of the slowest client: a register shows only its latest changes, and that client could not find its own
    /// any more.
    /// </summary>
    private static async Task<long[]> CountAsync(
        RegisterClient client, int number, int[] passes, CancellationToken stop)
    {
        var counts = new long[Registers];
        for (var i = 0; !stop.IsCancellationRequested; i = (i + 1) % Registers)
        {
            while (i == 0 && passes[number] > passes.Min() + 8 && !stop.IsCancellationRequested)
            {
                await Task.Delay(1, CancellationToken.None);
            }

            passes[number] += i == 0 ? 1 : 0;
            var outcome = await client.IncrementAsync(new RegisterKey($"r{i}"), 1);
            Assert.True(outcome is Outcome.Applied, outcome.ToString());
            counts[i]++;
        }

        return counts;
    }

    /// <summary>The connection to an acceptor that may be lost.</summary>
    private sealed class Link(MembershipChangesTests test, Guid incarnation) : IAcceptor
    {
        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            if (test._isHeavy && batch.Any(static call => call is { Key.Text: "r", Request: AcceptorRequest.Accept }))
            {
                await Task.Delay(CasPaxos.Proposers.ProposerSettings.Default.PhaseTimeout * 1.5, cancellationToken);
            }

            return await Find().AskAsync(batch, cancellationToken);
        }

        public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
        {
            var fails = test._unlisting == incarnation;
            test._unlisting = fails && --test._lateScans == 0 ? null : test._unlisting;
            var page = fails
                ? throw new AcceptorUnavailableException("It does not list.", mayHaveTakenEffect: false)
                : await Find().ScanAsync(request, cancellationToken);
            return test._garbling != incarnation ? page : page with
            {
                Rows = [.. page.Rows.Select(row => row.Key.Text == "r" ? row with { Key = new("s") } : row)],
            };
        }

        public Task<Configuration?> ConfigureAsync(
            Configuration configuration, CancellationToken cancellationToken) =>
            Find().ConfigureAsync(configuration, cancellationToken);

        private MemoryAcceptor Find()
        {
            lock (test._acceptors)
            {
                return test._lost.Contains(incarnation)
                    ? throw new AcceptorUnavailableException("It is lost.", mayHaveTakenEffect: false)
                    : test._acceptors[incarnation];
            }
        }
    }

    /// <summary>Reports on the same thread.</summary>
    private sealed class Immediately(Action<ConfigurationRecord> report) : IProgress<ConfigurationRecord>
    {
        public void Report(ConfigurationRecord value) => report(value);
    }
}
