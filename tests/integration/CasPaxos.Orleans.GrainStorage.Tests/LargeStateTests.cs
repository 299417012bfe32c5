using CasPaxos.Changes;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Orleans.Storage;
using static CasPaxos.Orleans.GrainStorage.Tests.Storages;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>States above 1 MiB are stored in parts, and behave like all others (rules 34 to 36).</summary>
public sealed class LargeStateTests : IDisposable
{
    private const int Chunks = 5;

    private readonly MoveCluster _silos = new();
    private readonly RegisterClient _client;
    private readonly IGrainStorage _storage;
    private readonly GrainId _grain = NewGrain();

    public LargeStateTests()
    {
        _client = _silos.Registers.Client();
        _storage = Make(_client);
    }

    private RegisterKey Key => KeyOf(_grain);

    public void Dispose() => _silos.Dispose();

    [Theory]
    [InlineData(10, false)]
    [InlineData(2000, true)]
    public async Task A_state_grows_shrinks_and_is_cleared_and_leaves_no_part(int keyLength, bool deletes)
    {
        var storage = Make(_client, options => options.DeleteStateOnClear = deletes);
        var (grain, state) = (GrainId.Create("test", new string('k', keyLength)), NewState());
        foreach (var text in (string[])[Large('a'), Large('b'), "small", Large('c')])
        {
            await storage.WriteAsync(grain, state, text);

            var read = await _silos.Registers.Storage().ActivateAsync(grain);
            Assert.Equal((text, state.ETag, true), (read.State!.Text, read.ETag, read.RecordExists));
            await Eventually.HoldsAsync(async () => await CountPartsAsync() == (text == "small" ? 0 : Chunks));
        }

        await storage.ClearAsync(grain, await storage.ActivateAsync(grain));

        Assert.Null(await storage.TextAsync(grain));
        await Eventually.HoldsAsync(async () => await CountPartsAsync() == 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Of_two_activations_that_write_large_states_exactly_one_wins(bool exists)
    {
        var other = _silos.Registers.Storage();
        await (exists ? _storage.SetAsync(_grain, "old") : Task.CompletedTask);
        var (left, right) = (await _storage.ActivateAsync(_grain), await other.ActivateAsync(_grain));

        var failures = await Task.WhenAll(
            Record.ExceptionAsync(() => _storage.WriteAsync(_grain, left, Large('l'))).AsTask(),
            Record.ExceptionAsync(() => other.WriteAsync(_grain, right, Large('r'))).AsTask());

        var winner = failures[0] is null ? left : right;
        var conflict = Assert.IsType<InconsistentStateException>(Assert.Single(failures, one => one is not null));
        Assert.Equal(winner.ETag, conflict.StoredEtag);
        Assert.Equal(winner.State!.Text, await other.TextAsync(_grain));
        await Eventually.HoldsAsync(async () => await CountPartsAsync() == Chunks);
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData('s', false)]
    [InlineData('s', true)]
    [InlineData('l', true)]
    public async Task A_killed_writer_leaves_nothing_and_the_next_activation_keeps_its_etag(char? old, bool isLarge)
    {
        var text = old switch { null => null, 's' => "small", _ => Large('o') };
        await (text is null ? Task.CompletedTask : _storage.SetAsync(_grain, text));
        await KillBeforeCommitAsync();
        var next = await _storage.ActivateAsync(_grain);
        var listed = await _silos.Join(MovePhase.None).Lister
            .ListIdsAsync(new(GrainType.Create("test"), "state")).ToListAsync();

        var young = await _client.Parts.Collector.SweepAsync("", TimeSpan.FromHours(1), default);
        var ended = await _client.Parts.Collector.SweepAsync("", TimeSpan.Zero, default);

        Assert.Equal((text is not null, text is null ? 0 : 1), (next.RecordExists, listed.Count));
        Assert.Equal((new(0, 0, Waiting: 1, 0), new(Chunks, Cancelled: 1, 0, 0)), (young, ended));
        var again = await _storage.ActivateAsync(_grain);
        Assert.Equal((next.ETag, next.State!.Text), (again.ETag, again.State!.Text));
        await _storage.WriteAsync(_grain, next, isLarge ? Large('n') : "next");
        Assert.Equal(next.State.Text, await _storage.TextAsync(_grain));
        await Assert.ThrowsAsync<InconsistentStateException>(() => _storage.WriteAsync(_grain, again, "stale"));
        await Eventually.HoldsAsync(async () => await CountPartsAsync() == (isLarge ? Chunks : 0));
    }

    [Fact]
    public async Task The_upload_of_a_killed_holder_is_collected_and_the_fence_stays()
    {
        var token = new FencingToken("lock", 7);
        await Make(_client.WithToken(token)).SetAsync(_grain, Large('a'));
        await KillBeforeCommitAsync();

        await _client.Parts.Collector.SweepAsync("", TimeSpan.Zero, default);

        Assert.Equal((Chunks, Large('a')), (await CountPartsAsync(), await _storage.TextAsync(_grain)));
        Assert.Equal(token, Assert.IsType<Outcome.Applied>(await _client.GetAsync(Key)).Fence);
        await Assert.ThrowsAsync<InconsistentStateException>(
            () => Make(_client.WithToken(new("lock", 6))).SetAsync(_grain, Large('b')));
        await Eventually.HoldsAsync(async () => await CountPartsAsync() == Chunks);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task A_commit_of_unknown_outcome_is_no_conflict_for_the_next_write(bool arrives, bool isCollected)
    {
        await _storage.SetAsync(_grain, "old");
        var writer = new Intercepted(_client);
        var (storage, state) = (Make(writer), await _storage.ActivateAsync(_grain));
        writer.Commit = async send =>
        {
            writer.Commit = null;
            await (arrives ? send() : Task.CompletedTask);
            return null;
        };
        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(
            () => storage.WriteAsync(_grain, state, Large('a')));
        await _client.Parts.Collector.SweepAsync("", isCollected ? TimeSpan.Zero : TimeSpan.MaxValue, default);

        await storage.WriteAsync(_grain, state);

        var read = await _storage.ActivateAsync(_grain);
        Assert.Equal((Large('a'), state.ETag), (read.State!.Text, read.ETag));
    }

    [Fact]
    public async Task A_first_write_that_fails_leaves_nothing()
    {
        var writer = new Intercepted(_client)
        {
            Commit = static _ => Task.FromResult<Outcome?>(new Outcome.Unavailable("no quorum")),
        };

        await Assert.ThrowsAsync<GrainStateUnavailableException>(() => Make(writer).SetAsync(_grain, Large('a')));

        await Eventually.HoldsAsync(async () => await CountPartsAsync() == 0);
        Assert.False(Assert.IsType<Outcome.Applied>(await _client.GetAsync(Key)).Current.Exists);
    }

    [Theory]
    [InlineData(true, false, null)]
    [InlineData(true, true, typeof(InconsistentStateException))]
    [InlineData(false, false, typeof(GrainStateUnavailableException))]
    public async Task A_first_write_reads_what_became_of_its_placeholder(bool arrives, bool hasRival, Type? expected)
    {
        var writer = new Intercepted(_client)
        {
            Create = async send =>
            {
                await (arrives ? send() : Task.CompletedTask);
                await (hasRival ? _storage.SetAsync(_grain, Large('r')) : Task.CompletedTask);
                return null;
            },
        };

        var failure = await Record.ExceptionAsync(() => Make(writer).SetAsync(_grain, Large('a')));

        Assert.Equal(expected, failure?.GetType());
        Assert.Equal(arrives ? Large(hasRival ? 'r' : 'a') : null, await _storage.TextAsync(_grain));
    }

    [Fact]
    public async Task A_slow_writer_whose_upload_was_ended_uploads_again()
    {
        var writer = new Intercepted(_client);
        writer.Commit = async send =>
        {
            writer.Commit = null;
            Assert.Equal(Chunks, (await _client.Parts.Collector.SweepAsync("", TimeSpan.Zero, default)).Deleted);
            return await send();
        };

        await Make(writer).SetAsync(_grain, Large('a'));

        Assert.Equal(Large('a'), await _storage.TextAsync(_grain));
    }

    [Fact]
    public async Task A_reader_of_a_replaced_state_gets_the_new_one_and_a_lost_part_is_an_error()
    {
        await _storage.SetAsync(_grain, Large('a'));
        var old = ((Outcome.Applied)await _client.GetAsync(Key)).Current;
        await _storage.SetAsync(_grain, Large('b'));
        await _client.Parts.CollectAsync(Key, default);

        var read = await LargeValues.ReadAsync(_client, Key, old, default);
        var parts = await _client.Parts.Registers.ListAsync(new ListQuery(PartKeys.Prefix));
        await _client.Parts.Registers.ExecuteAsync(parts.Registers[2].Key, new Change.Delete(Expected: null));

        Assert.Equal(Large('b'), Serializer.Deserialize<TestState>(read.Payload[2..])!.Text);
        var failure = await Assert.ThrowsAsync<InvalidDataException>(() => _storage.ActivateAsync(_grain));
        Assert.Contains($"'{Key}' are damaged: a part is missing", failure.Message);
    }

    [Fact]
    public async Task States_are_listed_and_moved_whatever_their_size()
    {
        GrainId[] grains = [_grain, NewGrain(), GrainId.Create("test", new string('k', 2000))];
        await Task.WhenAll(grains.Select((grain, i) => _silos.Old.SetAsync(grain, Large((char)('a' + i)))));
        var silo = await _silos.RollAsync(MovePhase.Prepare, MovePhase.Move);
        await KillBeforeCommitAsync(); // A copy that was killed must not count as one that is present.

        var copy = await silo.CopyAsync(grains);
        var query = new GrainStateQuery(GrainType.Create("test"), "state") { AllowIncomplete = true };
        var states = await silo.Lister.ListAsync<TestState>(query).ToListAsync();
        var ids = await silo.Lister.ListIdsAsync(query).ToListAsync();

        Assert.Equal(3, copy.Copied);
        Assert.Equal([Large('a'), Large('b'), Large('c')], states.Select(one => one.State.Text).Order());
        Assert.Equal(states.Select(one => (one.GrainId, one.ETag)), ids.Select(one => (one.GrainId, one.ETag)));
    }

    [Fact]
    public async Task Without_parts_a_state_is_stored_in_one_piece_if_it_fits_and_else_refused()
    {
        var client = new RegisterClient(_client.Configuration, _silos.Registers.Acceptors, new ChangeCatalog(2 << 20));
        var gated = new Intercepted(client)
        {
            Parts = new(client, client.Parts.Registers)
            {
                Gate = static _ => new("Large values need listings."),
                InlineBytesMax = static () => 2 << 20,
            },
        };

        await Make(gated).SetAsync(_grain, Large('a'));
        var failure = await Assert.ThrowsAsync<ArgumentException>(
            () => Make(gated).SetAsync(_grain, Large('b') + Large('b')));

        Assert.Equal((0, Large('a')), (await CountPartsAsync(), await _storage.TextAsync(_grain)));
        Assert.Matches("2200... bytes is over the limit of 2097152 .*ValueBytesMax.*listings", failure.Message);
        var fenced = await _client.WithToken(new("lock", 1)).ExecuteAsync(Key, new Change.Fence());
        Assert.IsType<Outcome.Applied>(fenced); // Although the value is over this client's limit.
    }

    [Theory]
    [InlineData(null, LargeValue.BytesMax)]
    [InlineData("1048576", 1 << 20)]
    [InlineData("2097152", 2 << 20)]
    public void The_setting_limits_states_only_if_it_is_set(string? setting, int limit)
    {
        var (options, empty) = (new CasPaxosOptions(), Section("Shards", "2"));

        empty.Bind(options);
        (setting is null ? empty : Section("ValueBytesMax", setting)).Bind(options);
        empty.Bind(options);

        Assert.Equal(limit, options.ValueLimit.StateBytes);

        static IConfiguration Section(string key, string value) =>
            new ConfigurationBuilder().AddInMemoryCollection([new(key, value)]).Build();
    }

    private static string Large(char letter) => new(letter, 1_100_000);

    private static RegisterKey KeyOf(GrainId grain) => GrainStateKey.Of("grains", ServiceName, grain, "state").Register;

    private async Task<int> CountPartsAsync() =>
        await _client.Parts.Registers.ListAllAsync(new ListQuery(PartKeys.Prefix)).CountAsync();

    /// <summary>Lets a writer upload all parts. It then never does anything again.</summary>
    private async Task KillBeforeCommitAsync()
    {
        var uploaded = new TaskCompletionSource();
        var writer = new Intercepted(_silos.Registers.Client())
        {
            Commit = send =>
            {
                uploaded.SetResult();
                return new TaskCompletionSource<Outcome?>().Task;
            },
        };
        await await Task.WhenAny(uploaded.Task, Make(writer).SetAsync(_grain, Large('k')));
    }
}
