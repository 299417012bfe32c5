using CasPaxos.Changes;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Tests;

/// <summary>A delete by prefix deletes nothing else, and says what it has left.</summary>
public sealed class PrefixDeletionTests
{
    private readonly RegisterClient _cluster = new(
        Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]),
        [new MemoryAcceptor()],
        options: new() { Timeout = TimeSpan.FromMinutes(5) });

    [Fact]
    public async Task A_dry_run_counts_the_registers_of_all_pages_that_the_real_one_deletes()
    {
        await Imports.PutAsync(_cluster, "rate=1", "rate0=1");
        await Imports.PutAsync(_cluster, [.. Enumerable.Range(0, 1100).Select(n => $"rate/{n}=1")]);

        var dry = await _cluster.DeleteByPrefixAsync("rate/", dryRun: true);
        var real = await _cluster.DeleteByPrefixAsync("rate/");

        Assert.Equal((1100, 1100, true), (dry.Deleted, real.Deleted, real.IsComplete));
        Assert.Equal(["rate", "rate0"], await _cluster.ListAllAsync("").Select(one => one.Key.Text).ToListAsync());
    }

    [Theory]
    [InlineData("", "every register")]
    [InlineData("g", "'grains/'")]
    [InlineData("grains/shop/", "'grains/'")]
    [InlineData("coordination/", "'coordination/locks/'")]
    [InlineData("coordination/sessions/1", "'coordination/sessions/'")]
    public async Task An_empty_prefix_and_one_that_may_cover_reserved_keys_are_refused(string prefix, string reason)
    {
        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => _cluster.DeleteByPrefixAsync(prefix));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_fenced_register_and_a_state_under_the_prefix_of_its_storage_stay_and_are_named()
    {
        var holder = _cluster.WithToken(new("lock", 1));
        await holder.PutAsync(new("t/fenced"), new byte[1]);
        await _cluster.PutAsync(new("t/shop/cart/1/state"), new byte[] { 1, 0, 7 });
        await Imports.PutAsync(_cluster, "t/a/b/c/d=1");

        var (result, byHolder) = (await _cluster.DeleteByPrefixAsync("t/"), await holder.DeleteByPrefixAsync("t/"));

        Assert.Equal((1, 2, false), (result.Deleted, result.Failed, result.IsComplete));
        Assert.Matches("^'t/fenced': .* fenced.*'t/shop/cart/1/state': .* state", string.Concat(result.Problems));
        Assert.Equal((1, 1), (byHolder.Deleted, byHolder.Failed));
    }

    [Fact]
    public async Task A_register_that_changes_after_the_listing_is_deleted_too()
    {
        await Imports.PutAsync(_cluster, "t/a=1");
        var deletions = 0;
        var racing = new Interfering(_cluster, async key =>
        {
            await (deletions++ == 0 ? _cluster.IncrementAsync(key) : Task.CompletedTask);
            return null;
        });

        var result = await racing.DeleteByPrefixAsync("t/");

        Assert.Equal((1, 2, ""), (result.Deleted, deletions, await Imports.ListAsync(_cluster)));
    }

    [Fact]
    public async Task An_outage_ends_the_deletion_with_what_is_known()
    {
        await Imports.PutAsync(_cluster, [.. Enumerable.Range(100, 100).Select(n => $"t/{n}=1")]);
        var failing = new Interfering(_cluster, static key =>
            Task.FromResult<Outcome?>(key.Text == "t/101" ? new Outcome.Unknown(default, default, "Silent.") : null));

        var result = await failing.DeleteByPrefixAsync("t/");

        Assert.Equal((63, 1, false), (result.Deleted, result.Failed, result.IsComplete));
        Assert.Contains("ended early", result.Problems[^1], StringComparison.Ordinal);
        Assert.Equal(37, (await _cluster.ListAsync("t/")).Registers.Count);
    }

    [Fact]
    public async Task A_caller_without_the_right_to_write_gets_that_exception()
    {
        await Imports.PutAsync(_cluster, "t/a=1");
        var reader = new Interfering(_cluster, static _ => throw new UnauthorizedAccessException());

        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => reader.DeleteByPrefixAsync("t/"));
    }

    /// <summary>Calls a function before each deletion. An outcome from it takes the place of the deletion.</summary>
    private sealed class Interfering(IRegisterClient inner, Func<RegisterKey, Task<Outcome?>> before)
        : DelegatingRegisterClient(inner)
    {
        public override async Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
            (operation.Change is Change.Delete ? await before(key) : null)
            ?? await Inner.ExecuteAsync(key, operation, timeout, cancellationToken);
    }
}
