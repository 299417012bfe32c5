using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Tests;

/// <summary>
/// A cluster is initialised once, and opened when enough slots agree, whatever kinds of stores they have (rules 5, 18).
/// Here, the stores 0 and 2 draw their incarnations, and store 1 has a chosen one.
/// </summary>
public sealed class ClusterSlotsTests
{
    private readonly FakeStore[] _stores = [new(0), new(1, Guid.NewGuid()), new(2)];

    [Fact]
    public async Task During_a_change_a_missing_quorum_is_counted_in_the_half_that_lacks_it()
    {
        var joint = (await InitializeAsync()).BeginChange(new Member(Guid.NewGuid()), removed: 0);
        var members = _stores.Where(static store => store.Slot != 1).ToDictionary(
            static store => store.Slot, static store => new SlotFacts(store.Slot, "") { Identity = store.Identity });

        var refused = Assert.Throws<ClusterException>(() => ClusterDecisions.CheckQuorum(joint, members));

        Assert.StartsWith("Only 1 of 3 replicas", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_init_gives_every_slot_its_identity_before_it_lets_the_first_one_serve()
    {
        var steps = new List<string>();
        Array.ForEach(_stores, store => store.Before = step => steps.Add($"{step} {store.Slot}"));

        var made = await InitializeAsync();
        var opened = await OpenAsync();

        Assert.Equal(["create 0", "create 1", "create 2", "complete 0", "complete 1", "complete 2"], steps);
        Assert.Equal(_stores[1].Incarnation, made.Incarnations[1]);
        Assert.Equal((made.ClusterId, 1L, 2, 2), (opened.Configuration.ClusterId, opened.Configuration.Epoch,
            opened.Configuration.PrepareQuorum, opened.Configuration.AcceptQuorum));
        Assert.Equal<IEnumerable<Guid>>(made.Incarnations, opened.Configuration.Incarnations);
        Assert.Equal<IEnumerable<Guid>>(made.Incarnations, opened.Open(made).Select(slot => slot!.Incarnation));
        Assert.Empty(opened.Warnings);
    }

    [Theory]
    [InlineData(1, "only one copy of its data. Add it with 'caspaxos cluster add")]
    [InlineData(2, "the loss of one can stop it. Add it with 'caspaxos cluster add")]
    [InlineData(3, "The init has not named it. Add it with 'caspaxos cluster add")]
    public async Task A_store_that_the_init_has_left_out_is_to_be_added(int members, string advice)
    {
        FakeStore[] stores = [.. _stores, new(3)];
        await ClusterSlots.InitializeAsync(stores[..members], new ClusterInit(null, null, false, false), default);

        using var opened = await ClusterSlots.OpenAsync(stores, static (_, _, _) => null, false, default);

        Assert.Equal((4, 4 - members), (opened.IntendedSlots, opened.Warnings.Length));
        Assert.All(opened.Warnings, warning => Assert.Contains(advice, warning));
    }

    [Fact]
    public async Task Quorums_that_need_not_intersect_are_refused_before_any_store_is_asked()
    {
        Array.ForEach(_stores, store => store.Before = _ => throw new InvalidOperationException("asked"));

        await Assert.ThrowsAsync<ArgumentException>(
            () => ClusterSlots.InitializeAsync(_stores, new ClusterInit(1, 2, false, false), default));
    }

    [Theory] // Interrupted between two slots, and between the two passes.
    [InlineData("create", 0)]
    [InlineData("create", 1)]
    [InlineData("create", 2)]
    [InlineData("complete", 0)]
    [InlineData("complete", 1)]
    [InlineData("complete", 2)]
    public async Task An_init_that_was_interrupted_anywhere_is_finished_with_what_it_began(string step, int slot)
    {
        _stores[slot].Before = now => _ = now == step ? throw Down(_stores[slot]) : 0;
        var interruption = await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync());
        _stores[slot].Before = _ => { };
        var begun = _stores.Select(store => store.Identity?.Configuration!.Incarnations)
            .FirstOrDefault(all => all is not null);

        if (begun is not null)
        {
            var anew = await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync());
            Assert.Contains("was interrupted", anew.Message, StringComparison.Ordinal);
        }

        var resumed = await InitializeAsync(resume: true);

        Assert.Contains("with the option Resume", interruption.Message, StringComparison.Ordinal);
        Assert.True(interruption.MayPass);
        Assert.Equal<IEnumerable<Guid>>(begun ?? resumed.Incarnations, resumed.Incarnations);
        Assert.All(_stores, store => Assert.True(store.Identity!.Complete));
        Assert.Empty((await OpenAsync()).Warnings);
    }

    [Theory] // T-M4
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_slot_of_a_complete_cluster_that_was_wiped_is_never_filled_again(bool interruptedLate)
    {
        _stores[2].Before = step => _ = interruptedLate && step == "complete" ? throw Down(_stores[2]) : 0;
        await Record.ExceptionAsync(() => InitializeAsync());
        _stores[1].Identity = null;

        var failure = await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync(resume: true));

        Assert.Contains("already initialised", failure.Message, StringComparison.Ordinal);
        Assert.Null(_stores[1].Identity);
    }

    [Fact]
    public async Task A_second_init_is_refused()
    {
        await InitializeAsync();

        foreach (var resume in new[] { false, true })
        {
            var failure = await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync(resume));
            Assert.Contains("already initialised", failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_init_does_not_resume_with_slots_of_two_inits_nor_with_other_chosen_incarnations()
    {
        _stores[2].Before = step => _ = step == "create" ? throw Down(_stores[2]) : 0;
        await Record.ExceptionAsync(() => InitializeAsync());
        _stores[2].Before = _ => { };
        var own = _stores[0].Identity!;

        _stores[0].Identity = own with { ClusterId = Guid.NewGuid() };
        await RefuseAsync();
        _stores[0].Identity = own with { Incarnation = Guid.NewGuid() };
        await RefuseAsync();
        _stores[0].Identity = own with { Displaced = "system_identifier" };
        await RefuseAsync();
        _stores[0].Identity = own with
        {
            Configuration = new(own.ClusterId, 1, own.Configuration!.Members, prepareQuorum: 3, acceptQuorum: 2),
        };
        await RefuseAsync();
        _stores[0].Identity = own;
        var chosen = _stores[1].Incarnation;
        _stores[1].Incarnation = Guid.NewGuid();
        await RefuseAsync();
        _stores[1].Incarnation = chosen;
        await InitializeAsync(resume: true);

        async Task RefuseAsync()
        {
            var failure = await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync(resume: true));
            Assert.Contains("do not belong to one init", failure.Message, StringComparison.Ordinal);
            Assert.Contains("clear me", failure.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_init_needs_every_slot_reachable_and_fit(bool mayPass)
    {
        _stores[1].Problem = "Slot 1 is ill.";
        _stores[1].ProblemMayPass = mayPass;

        var failure = await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync());

        Assert.Contains("Slot 1 is ill.", failure.Message, StringComparison.Ordinal);
        Assert.Equal(mayPass, failure.MayPass);
        Assert.All(_stores, store => Assert.Null(store.Identity));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_cluster_opens_without_a_slot_of_either_kind_and_not_without_two(int down)
    {
        await InitializeAsync();
        _stores[down].Problem = "It is down.";

        var opened = await OpenAsync();
        _stores[2].Identity = null;
        var refused = await Assert.ThrowsAsync<ClusterException>(OpenAsync);

        Assert.Equal(3, opened.Open(opened.Configuration).Length);
        Assert.Equal("It is down.", Assert.Single(opened.Warnings));
        Assert.Contains("Only 1 of 3", refused.Message, StringComparison.Ordinal);
        Assert.Contains("It is down. ", refused.Message, StringComparison.Ordinal);
        Assert.True(refused.MayPass);
    }

    [Fact]
    public async Task A_slot_that_is_not_or_no_longer_the_one_that_was_initialised_is_not_counted()
    {
        await InitializeAsync();
        var own = _stores[2].Identity!;
        StoredIdentity?[] others =
        [
            null, own with { Complete = false }, own with { ClusterId = Guid.NewGuid() },
            own with { Incarnation = Guid.NewGuid() }, own with { Displaced = "timeline" },
            own with { Unreadable = "It has another format." },
        ];
        _stores[0].Problem = "It is down.";

        foreach (var other in others)
        {
            _stores[2].Identity = other;
            var refused = await Assert.ThrowsAsync<ClusterException>(OpenAsync);
            _stores[0].Problem = null;
            var opened = await OpenAsync();
            _stores[0].Problem = "It is down.";

            Assert.Contains("Only 1 of 3", refused.Message, StringComparison.Ordinal);
            Assert.Contains("Place 2 does not serve", Assert.Single(opened.Warnings), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_store_that_must_not_hold_a_slot_keeps_the_cluster_closed_although_a_quorum_agrees()
    {
        await InitializeAsync();
        (_stores[1].Problem, _stores[1].ProblemMayPass) = ("It has no unique key.", false);

        var refused = await Assert.ThrowsAsync<ClusterException>(OpenAsync);

        Assert.Equal("It has no unique key.", refused.Message);
        Assert.False(refused.MayPass);
    }

    [Fact]
    public async Task The_newest_configuration_counts_even_if_only_one_store_has_it()
    {
        var first = await InitializeAsync();
        var next = first.Readdress(2, "elsewhere");
        _stores[0].Identity = _stores[0].Identity! with { Configuration = next };

        var newer = await OpenAsync();
        _stores[1].Identity = _stores[1].Identity! with { Configuration = first.Readdress(2, "nowhere") };
        var contradiction = await Assert.ThrowsAsync<ClusterException>(OpenAsync);

        Assert.Equal((2L, "elsewhere"), (newer.Configuration.Epoch, newer.Configuration.Members[2].Address));
        Assert.Contains("different configurations of epoch 2", contradiction.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_newer_configuration_in_a_slot_that_is_not_complete_has_no_say()
    {
        await InitializeAsync();
        var identity = _stores[0].Identity!;
        _stores[0].Identity = identity with
        {
            Complete = false,
            Configuration = identity.Configuration!.Readdress(0, "elsewhere"),
        };

        var opened = await OpenAsync();

        Assert.Equal(1, opened.Configuration.Epoch);
        Assert.Contains("was interrupted", Assert.Single(opened.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_listed_store_is_enough_and_the_order_does_not_matter()
    {
        var made = await InitializeAsync();
        var found = new List<string>();
        ISlotStore? Find(IReadOnlyList<ISlotStore> given, string address, int slot)
        {
            found.Add($"{slot} at {address}");
            return Array.Find(_stores, store => store.Address == address);
        }

        foreach (var listed in new FakeStore[][] { [_stores[2], _stores[0], _stores[1]], [_stores[1]] })
        {
            found.Clear();
            using var opened = await ClusterSlots.OpenAsync(listed, Find, allowSharedServer: false, default);

            Assert.Empty(opened.Warnings);
            Assert.Equal(made.Incarnations.ToList(), opened.Open(made).Select(slot => slot!.Incarnation));
            Assert.Equal(listed.Length == 3 ? [] : ["0 at address 0", "2 at address 2"], found);
        }
    }

    [Fact]
    public async Task A_listed_store_that_has_left_leads_to_the_members_and_is_named()
    {
        var before = await InitializeAsync();
        var joining = new FakeStore(3);
        await joining.CreateAsync(StoredIdentity.OfNew(before.ClusterId, Guid.NewGuid()), default);
        var member = new Member(joining.Identity!.Incarnation, joining.Address);
        var after = before.BeginChange(member, removed: 1).Finish(default);
        _stores[1].Identity = _stores[1].Identity! with { Configuration = after };
        joining.Identity = joining.Identity with { Configuration = after };

        using var opened = await ClusterSlots.OpenAsync(
            [_stores[1]],
            (_, address, _) => _stores.Append(joining).First(store => store.Address == address),
            allowSharedServer: false,
            default);

        Assert.Equal(3, opened.Configuration.Epoch);
        Assert.Contains("address 1 is in the options, but is no member", Assert.Single(opened.Warnings));
        Assert.Equal(
            [0, null, 2, 3], opened.Open(after).Select((slot, number) => slot is null ? (int?)null : number));
    }

    [Fact]
    public async Task A_store_that_is_down_and_has_another_address_from_here_is_found_by_its_position()
    {
        var made = await InitializeAsync();
        (_stores[2].Address, _stores[2].Problem) = ("a proxy", "It is down.");

        using var opened = await OpenAsync();

        Assert.Equal(["address 0", "address 1", "a proxy"], opened.Open(made).Select(slot => slot!.Address));
    }

    [Fact] // A lost member is being replaced at its own address.
    public async Task A_new_store_at_the_address_of_a_lost_one_does_not_keep_the_cluster_from_opening()
    {
        var made = await InitializeAsync();
        _stores[2].Identity = StoredIdentity.OfNew(made.ClusterId, Guid.NewGuid());
        var asked = 0;

        using var opened = await ClusterSlots.OpenAsync(
            _stores,
            (_, address, _) => ++asked < 10
                ? Array.Find(_stores, store => store.Address == address)
                : throw Down(_stores[2]),
            allowSharedServer: false,
            default);

        Assert.Equal(1, asked);
        Assert.Contains("cannot be reached", opened.Warnings[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_store_of_another_cluster_in_the_first_place_does_not_keep_the_others_from_opening()
    {
        await InitializeAsync();
        var stray = new FakeStore(0);
        await ClusterSlots.InitializeAsync([stray], new ClusterInit(null, null, false, false), default);

        var opened = await OpenAsync([stray, _stores[1], _stores[2]]);

        Assert.Equal(_stores[1].Identity!.ClusterId, opened.Configuration.ClusterId);
        Assert.Contains("belongs to cluster", Assert.Single(opened.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Two_slots_of_different_kinds_on_one_server_are_refused_and_for_development_reported() // T-O5
    {
        (_stores[0].Server, _stores[1].Server) = ("here", "here");

        var init = await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync());
        await InitializeAsync(allowSharedServer: true);
        var opening = await Assert.ThrowsAsync<ClusterException>(OpenAsync);
        var opened = await ClusterSlots.OpenAsync(
            _stores, (_, _, _) => null, allowSharedServer: true, default);

        Assert.Contains("Replicas 0 and 1 are on one server (here)", init.Message, StringComparison.Ordinal);
        Assert.Contains("Replicas 0 and 1 are on one server (here)", opening.Message, StringComparison.Ordinal);
        Assert.Contains("Replicas 0 and 1 are on one server", Assert.Single(opened.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_slot_that_comes_back_on_the_server_of_another_one_is_noticed()
    {
        _stores[0].Server = "here";
        await InitializeAsync();

        await OpenAsync();

        var twin = _stores[1].Servers!.FindTwin(1, "here");
        Assert.Contains("replica 0 is on the same server", twin, StringComparison.Ordinal);
    }

    private static AcceptorUnavailableException Down(FakeStore store) =>
        new($"Slot {store.Slot} is down.", mayHaveTakenEffect: true);

    private async Task<Configuration> InitializeAsync(bool resume = false, bool allowSharedServer = false) =>
        (await ClusterSlots.InitializeAsync(
            _stores, new ClusterInit(null, null, resume, allowSharedServer), default)).Configuration;

    private Task<OpenedCluster> OpenAsync() => OpenAsync(_stores);

    private static Task<OpenedCluster> OpenAsync(FakeStore[] stores) =>
        ClusterSlots.OpenAsync(stores, (_, _, _) => null, allowSharedServer: false, default);
}
