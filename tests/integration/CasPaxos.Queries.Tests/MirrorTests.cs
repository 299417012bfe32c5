using System.Text;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Mirroring;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Following;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Queries.Tests;

/// <summary>A mirror changes only its own rows, and closes only when it is whole (rule Q12).</summary>
[Collection(nameof(ShopFixture))]
public sealed class MirrorTests(ShopFixture fixture) : IDisposable
{
    private readonly string _service = $"s{Guid.NewGuid():n}";
    private NpgsqlDataSource? _database;

    private static CancellationToken Limit => ShopFixture.Limit;

    private NpgsqlDataSource Database =>
        _database ??= NpgsqlDataSource.Create(fixture.Postgres.ConnectionString("shared"));

    private RegisterHost Host => fixture.Shop.Get<RegisterHost>();

    private AdminCluster Cluster { get => field ??= new(Host.Registers.Client, Host.Use, _ => null, true); set; }

    public void Dispose() => _database?.Dispose();

    [Fact]
    public async Task States_that_cannot_return_are_named_and_keep_the_mirror_open()
    {
        await using var mirror = await StartAsync("ada");
        RegisterKey[] failing =
        [
            await PutAsync("ADA", "same row"), await PutAsync("ada", "same row", type: "invoice"),
            await PutAsync(new('k', 600), "too long"), await PutAsync("x\0y", "no text"),
        ];
        var binary = await PutAsync("binary", "binary", shape: [1]);
        await PutAsync("sound", "second");

        await mirror.CatchUpAsync(static () => { }, Limit);

        Assert.Equal("first second", await ReadAsync());
        var named = await mirror.ListFailuresAsync(20, Limit);
        Assert.Equal(failing.Append(binary).Order(), named.Select(static one => one.Key).Order());
        await RequireRefusalAsync("not mirrored: 5", () => mirror.CloseAsync(static _ => { }, Limit));

        await Task.WhenAll(failing.Select(key => Cluster.Client.DeleteAsync(key)));
        await using var final = Create(anySerializer: true);
        await final.CatchUpAsync(static () => { }, Limit);

        Assert.Equal(3, (await final.CloseAsync(static _ => { }, Limit)).Rows);
        await PutAsync("sound", "too late");
        await Assert.ThrowsAsync<TargetRefusedException>(() => mirror.RunOnceAsync(Limit));
        Assert.Equal("binary first second", await ReadAsync());
    }

    [Fact]
    public async Task A_row_that_another_writer_has_changed_stops_the_mirror_and_stays()
    {
        await using var mirror = await StartAsync("x");
        await ExecuteAsync(
            $"UPDATE orleansstorage SET payloadbinary = 'theirs', version = 2 WHERE serviceid = '{_service}'");

        await RequireRefusalAsync("another writer", () => mirror.CloseAsync(static _ => { }, Limit));
        await PutAsync("x", "ours");
        await RequireRefusalAsync("another writer", () => mirror.CatchUpAsync(static () => { }, Limit));

        Assert.Equal("theirs", await ReadAsync());
    }

    [Fact]
    public async Task A_misspelt_service_and_tables_with_its_rows_are_refused_and_a_move_is_awaited()
    {
        await using var mirror = Create();
        await RequireRefusalAsync("Correct --service-id", () => mirror.CheckAsync(Limit));

        await PutAsync("x", "ours");
        await ExecuteAsync($"INSERT INTO orleansstorage VALUES (1, 1, 1, 1, 's', NULL, '{_service}', 'old', now(), 1)");
        await RequireRefusalAsync("another writer", () => mirror.CheckAsync(Limit));

        Assert.Null(await mirror.FindWaitAsync(Limit));
        var move = MoveRecord.Begin(new(_service, "Default", "grains"), DateTimeOffset.UtcNow);
        await Cluster.Client.PutAsync(move.Subject.Key, move.Encode());
        Assert.Contains("Done", await mirror.FindWaitAsync(Limit), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_running_mirror_waits_for_a_move_that_begins_later()
    {
        await PutAsync("x", "first");
        var to = fixture.Postgres.ConnectionString("shared");
        using var mirror =
            ShopFixture.StartCommand(fixture.Shop, "mirror-adonet", "--to", to, "--service-id", _service);
        await mirror.SaidAsync("Current").WaitAsync(Limit);
        var move = MoveRecord.Begin(new(_service, "Default", "grains"), DateTimeOffset.UtcNow);

        await Cluster.Client.PutAsync(move.Subject.Key, move.Encode());

        var failure = await Record.ExceptionAsync(() => mirror.SaidAsync("the phase Done").WaitAsync(Limit));
        mirror.Interrupt();
        await mirror.EndAsync();
        Assert.Null(failure);
    }

    [Fact]
    public async Task A_write_after_the_first_barrier_keeps_the_mirror_open()
    {
        await using var mirror = await StartAsync("x");
        await PutAsync("x", "second");

        await RequireRefusalAsync("still changing", () => mirror.CloseAsync(static _ => { }, Limit));
    }

    [Fact]
    public async Task Without_its_head_a_mirror_refuses_prefixes_that_would_delete_rows()
    {
        await using var mirror = await StartAsync("x");
        await ExecuteAsync($"DELETE FROM caspaxos_followers WHERE service = '{_service}'");
        await using var other = new Mirror(Cluster, Database, new(_service, ["archive"], false), takesOver: true);

        await RequireRefusalAsync("would be deleted", () => other.CatchUpAsync(static () => { }, Limit));

        Assert.Equal("first", await ReadAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task States_of_another_storage_are_left_behind_only_on_purpose()
    {
        await PutAsync("x", "first");
        await Cluster.Client.PutAsync(new($"archive/{_service}/order/y/state"), GrainStateRecord.EncodeCleared(null));
        string[] final =
            ["mirror-adonet", "--final", "--to", fixture.Postgres.ConnectionString("shared"), "--service-id", _service];

        var refused = await ShopFixture.RunCommandAsync(fixture.Shop, 2, final);

        Assert.Contains("another key prefix: 1, such as archive/", refused.Text, StringComparison.Ordinal);
        await ShopFixture.RunCommandAsync(
            fixture.Shop, 0, [.. final, "--key-prefix=grains", "--key-prefix=archive", "--distinct-keys=state"]);
    }

    [Fact]
    public async Task A_commit_with_an_old_stamp_changes_nothing()
    {
        await using var mirror = await StartAsync("x");
        await using var paused = new MirrorTarget(Database, Cluster.Client, new(_service, ["grains"], false));
        var head = (await paused.ReadHeadAsync(Limit))!;
        var key = await PutAsync("x", "second");
        await mirror.CatchUpAsync(static () => { }, Limit);
        KeyChange[] deletion = [new(key, Snapshot.Absent, (await paused.ReadLedgerAsync([key], Limit))[key])];

        Assert.Null(await paused.TryCommitAsync(head.Stamp, head, deletion, Limit));
        Assert.Null(await paused.TryCommitAsync(null, head, deletion, Limit));
        Assert.Equal("second", await ReadAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Slots_in_PostgreSQL_are_compared_so_that_even_an_erased_register_loses_its_row()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var slots = await PostgresTestCluster.StartAsync();
        Cluster = AdminCluster.Of(
            ((IOpenedCluster)slots.Cluster).Opened, null, new() { Timeout = TimeSpan.FromMinutes(1) });
        var erased = await PutAsync("y", "erased");
        await using var mirror = await StartAsync("x");
        Assert.Equal("erased first", await ReadAsync());

        await Cluster.Client.DeleteAsync(erased);
        await Cluster.Client.EraseAsync(erased);
        await slots.Servers[0].KillAsync();
        await PutAsync("x", "second");
        await mirror.CatchUpAsync(static () => { }, Limit);

        Assert.Equal("second", await ReadAsync());
    }

    [Fact]
    public void The_place_of_a_row_gives_its_parts_back()
    {
        var random = new Random(1);
        string[] pieces = ["/", "%", "%2F", "+", " ", "ü", "😀", "\0", "a"];
        for (var round = 0; round < 2000; round++)
        {
            string?[] parts = [Text(), Text(), Text()];

            Assert.Equal(parts, MirroredRow.Split(MirroredRow.Join(parts)), StringComparer.Ordinal);
        }

        string? Text() => random.Next(5) == 0 ? null : string.Concat(random.GetItems(pieces, random.Next(4)));
    }

    private static async Task RequireRefusalAsync(string text, Func<Task> call) =>
        Assert.Contains(text, (await Assert.ThrowsAsync<AdminException>(call)).Message, StringComparison.Ordinal);

    private Mirror Create(bool anySerializer = false) =>
        new(Cluster, Database, new(_service, ["grains"], anySerializer), takesOver: true);

    private async Task<Mirror> StartAsync(string key)
    {
        await PutAsync(key, "first");
        var mirror = Create();
        await mirror.CheckAsync(Limit);
        await mirror.CatchUpAsync(static () => { }, Limit);
        return mirror;
    }

    private async Task<RegisterKey> PutAsync(string key, string value, string type = "order", byte[]? shape = null)
    {
        var (register, name) = GrainStateKey.Of("grains", _service, GrainId.Create(type, key), "state");
        var record = new GrainStateRecord(Cleared: false, name, Encoding.UTF8.GetBytes(value)) { Shape = shape };
        Assert.IsType<Outcome.Applied>(await Cluster.Client.PutAsync(register, record.Encode()));
        return register;
    }

    private Task<object?> ExecuteAsync(string sql) => fixture.Postgres.ExecuteAsync(sql, "shared");

    private Task<object?> ReadAsync() => ExecuteAsync(
        "SELECT string_agg(convert_from(payloadbinary, 'UTF8'), ' ' ORDER BY payloadbinary) FROM orleansstorage " +
        $"WHERE serviceid = '{_service}'");
}
