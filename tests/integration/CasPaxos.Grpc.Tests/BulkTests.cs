using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Copies;
using CasPaxos.Grpc.Tests.Cuts;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Background;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests;

/// <summary>Work on all registers of nodes that needs no round for each: installs, changes and digests.</summary>
public sealed class BulkTests
{
    [Fact]
    public async Task Another_process_installs_rows_that_fit_a_message_and_none_that_is_damaged_or_has_an_old_ticket()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        await cluster.StopAsync(2);
        await cluster.WithoutAsync(missing: 2, () => cluster.FillAsync(20));
        var keys = (await cluster.BallotsAsync(slot: 0, "m/")).Keys.Select(key => new RegisterKey(key)).ToList();
        await cluster.StartAsync(2);
        var (source, target) = (JournalOf(cluster, slot: 0), JournalOf(cluster, slot: 2));
        await Eventually.HoldsAsync(
            async () => await Record.ExceptionAsync(() => target.BeginInstallAsync(default)) is null);
        var ticket = await target.BeginInstallAsync(default);
        var rows = await source.ReadRowsAsync(epoch: 1, keys, withValues: true, default);
        var huge = new CopiedRow(new RegisterKey("huge"), rows[0].Accepted, new byte[65 << 20]);

        Assert.Equal(0, await target.InstallAsync(1, ticket with { Opening = Guid.NewGuid() }, rows, default));
        Assert.Equal(0, await target.InstallAsync(2, ticket, rows, default));
        Assert.Equal(20, await target.InstallAsync(1, ticket, [.. rows.Take(5), huge, .. rows.Skip(5)], default));
        Assert.Equal(await cluster.BallotsAsync(slot: 0), await cluster.BallotsAsync(slot: 2));
        await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => target.InstallAsync(1, ticket, [rows[0] with { Key = new RegisterKey("another") }], default));
    }

    [Fact]
    public async Task A_client_learns_which_node_is_cold_and_how_long_scans_should_rest()
    {
        await using var cluster = await FillAsync(5);
        await cluster.StopAsync(1);
        cluster.ColdSlot = 1;
        await cluster.StartAsync(1);
        var shared = Sqlite.Storage.SharedStore.Rent(cluster.OptionsOf(1));
        (await shared.OpenAsync()).Prefetcher.Debt.Add(TimeSpan.FromMinutes(1));
        await shared.ReleaseAsync();

        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(() => cluster.BallotsAsync(1)) is null
            && cluster.Client.Configurations.IsAnyCold());

        var disks = cluster.Client.Configurations.Stripes[0].Queues.Select(static queue => queue.Health.Disk!);
        Assert.Equal(
            [(false, false), (true, true), (false, false)],
            disks.Select(static disk => (disk.IsCold, disk.ScanDebt > TimeSpan.Zero)));
    }

    [Fact]
    public async Task A_change_rewrites_only_the_registers_on_which_the_staying_nodes_differ()
    {
        await using var cluster = await FillAsync(50);
        await cluster.StopAsync(1);
        await cluster.WithoutAsync(missing: 1, () => cluster.PutAsync("m/0007", "missed"));
        await cluster.StartAsync(1);
        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(() => cluster.BallotsAsync(1)) is null);
        var before = await cluster.BallotsAsync(slot: 0, "m/");
        var changes = new MembershipChanges(cluster.Client, new MembershipOptions { PageSize = 5 });

        await changes.WriteAsync(record => record.Begin(new(Guid.NewGuid(), "a test"), removed: 2), default);
        await changes.FinishAsync(progress: null, default);

        var after = await cluster.BallotsAsync(slot: 1, "m/");
        Assert.Equal(["m/0007"], before.Except(after).Select(one => one.Key));
        Assert.Equal(after, await cluster.BallotsAsync(slot: 0, "m/"));
    }

    [Fact]
    public async Task Equal_copies_have_one_digest_and_count_as_they_do_row_by_row()
    {
        await using var cluster = await FillAsync(50);
        await cluster.ApplyAsync("m/0003", new Change.Delete(null));
        var query = new ListQuery("");

        var pages = await Eventually.ReachedAsync(
            () => new DigestComparer(cluster.Client).TryAsync(query, 100, default), found => found is not null);

        var (byDigest, byRows) = (new VerificationReport(), new VerificationReport());
        byDigest.Add(pages!, default);
        byRows.Add(await new CopyReader(cluster.Client).ReadPageAsync(query, default), [], default);
        Assert.Equal((49, 1), (byDigest.Registers, byDigest.Deleted));
        Assert.Equal(Documents.Write(byRows), Documents.Write(byDigest));
    }

    [Fact]
    public async Task A_verification_finds_a_missed_write_and_equal_damage_among_pages_that_are_alike()
    {
        await using var cluster = await FillAsync(50);
        await cluster.StopAsync(1);
        await cluster.WithoutAsync(missing: 1, () => cluster.PutAsync("m/0007", "missed"));
        await cluster.StartAsync(1);
        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(() => cluster.BallotsAsync(1)) is null);
        var ballot = new Ballot(Ballot.CounterAt(DateTimeOffset.UtcNow.AddMinutes(1)), new(Guid.NewGuid()));
        AcceptorCall garbage = new(new("m/0040"), new AcceptorRequest.Accept(1, ballot, new byte[99], ballot));
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => cluster.AcceptorOf(i).AskAsync([garbage], default)));

        var report = new VerificationReport();
        var findings = await new Verifier(cluster.Client, new Pace(TimeProvider.System, rate: 100), repair: false)
            .RunAsync(report, default).SelectMany(page => page).ToListAsync();

        Assert.Equal(
            ["m/0007 1 Behind", "m/0040 0 Damaged", "m/0040 1 Damaged", "m/0040 2 Damaged"],
            findings.Select(one => $"{one.Key} {one.Slot} {one.State}").Order(StringComparer.Ordinal));
        Assert.Equal((49, true), (report.Registers, report.Complete));
    }

    [Fact]
    public async Task A_node_counts_its_stored_and_its_recent_rows_under_a_prefix_without_listing_them()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        await cluster.PutAsync("a", "");
        await cluster.StopAsync(2);
        await cluster.FillAsync(120);
        await cluster.StopAsync(0); // It moves all rows into the table.
        await cluster.StartAsync(0);
        foreach (var key in (string[])["m/0007", "m/0007'", "m/\U0001F600", "m0"])
        {
            await cluster.PutAsync(key, "recent");
        }

        var (pace, request) = (new Pace(TimeProvider.System), new ScanRequest(1, "m/", After: null, Limit: 1));

        Assert.Equal(new RowCount(51, new("m/0049")), await JournalOf(cluster, 0).CountAsync(request, default));
        Assert.Equal(122, await pace.TryCountAsync(cluster.AcceptorOf(0), request, default));
        Assert.Equal(default, await JournalOf(cluster, 0).CountAsync(request with { After = new("n") }, default));
    }

    [Fact]
    public async Task Bulk_work_has_small_pages_and_rests_only_while_users_write_unless_it_is_in_no_hurry()
    {
        await using var cluster = await FillAsync(1);
        var (time, node) = (new SkippingTime(), JournalOf(cluster, 0));
        var users = new UsersFirst(new BackgroundBudget(time));
        await users.RestAsync(node, epoch: 1, TimeSpan.FromMilliseconds(10), default);

        var (busy, idle) = (await PageAsync(writes: 200), await PageAsync(writes: 2));

        Assert.Equal((100, TimeSpan.FromMilliseconds(40)), busy);
        Assert.Equal((4000, TimeSpan.Zero), idle);
        users.AlwaysRests = true;
        Assert.Equal((4000, TimeSpan.FromMilliseconds(40)), await PageAsync(writes: 1));

        async Task<(int Size, TimeSpan Pause)> PageAsync(int writes)
        {
            var prefix = $"{writes}/";
            await Eventually.HoldsAsync(async () =>
            {
                await Task.WhenAll(Enumerable.Range(0, writes).Select(i => cluster.PutAsync($"{prefix}{i}", "")));
                return (await cluster.BallotsAsync(0, prefix)).Count == writes;
            });
            (time.Now, time.Waited) = (time.Now + time.TimestampFrequency, TimeSpan.Zero);
            await users.RestAsync(node, epoch: 1, TimeSpan.FromMilliseconds(10), default);
            return (users.Limit(4000), time.Waited);
        }
    }

    /// <summary>Returns three nodes that hold the same rows.</summary>
    private static async Task<CutCluster> FillAsync(int count)
    {
        var cluster = await CutCluster.StartAsync("nnn");
        await Eventually.HoldsAsync(async () =>
        {
            await cluster.FillAsync(count);
            var all = await Task.WhenAll(Enumerable.Range(0, 3).Select(slot => cluster.BallotsAsync(slot)));
            return all.All(one => one.SequenceEqual(all[0]));
        });
        return cluster;
    }

    private static IJournaledStore JournalOf(CutCluster cluster, int slot) =>
        IJournalSource.Of(cluster.AcceptorOf(slot))!;

    private sealed class SkippingTime : TimeProvider
    {
        public long Now { get; set; }

        public TimeSpan Waited { get; set; }

        public override long GetTimestamp() => Now;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Waited += dueTime;
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
