using System.Collections.Concurrent;
using System.Text;
using CasPaxos.Orleans.Clustering.Tests;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans.Reminders.Tests;

/// <summary>Everything that Orleans requires of a reminder table.</summary>
[Collection(DatabasesCollection.Name)]
public sealed class ReminderContractTests(RegisterDatabases databases) : IDisposable
{
    private readonly List<RegisterHost> _hosts = [];

    private PostgresTestCluster Postgres => databases.Postgres;

    public void Dispose() => _hosts.ForEach(host => host.Dispose());

    [Fact]
    public async Task A_reminder_is_read_back_as_it_was_written()
    {
        RegisterDatabases.Need();
        using var table = await TableAsync();
        var (grain, neighbour) = (Grain("a/b\\c#d?é"), Grain("other"));
        var reminder = Reminder(grain, "na/me\\#?ü");

        var etag = await table.UpsertRow(reminder);
        await table.UpsertRow(Reminder(grain, "another"));
        await table.UpsertRow(Reminder(neighbour, "another"));
        var row = await table.ReadRow(grain, reminder.ReminderName);
        var rows = await table.ReadRows(grain);

        Assert.Equal((grain, reminder.ReminderName, etag), (row!.GrainId, row.ReminderName, row.ETag));
        Assert.Equal(
            (reminder.StartAt, reminder.StartAt.Kind, reminder.Period), (row.StartAt, row.StartAt.Kind, row.Period));
        Assert.Equal(2, rows.Reminders.Count);
        Assert.Null(await table.ReadRow(grain, "missing"));
        Assert.Empty((await table.ReadRows(Grain("missing"))).Reminders);
    }

    [Fact]
    public async Task A_reminder_is_removed_by_its_latest_ETag_alone_and_no_ETag_comes_again()
    {
        RegisterDatabases.Need();
        using var table = await TableAsync();
        var (grain, name) = (Grain("g"), "r");
        var first = await table.UpsertRow(Reminder(grain, name));
        var second = await table.UpsertRow(Reminder(grain, name));

        var stale = await table.RemoveRow(grain, name, first!);
        var wrongName = await table.RemoveRow(grain, "s", second!);
        var wrongGrain = await table.RemoveRow(Grain("h"), name, second!);
        var right = await table.RemoveRow(grain, name, second!);
        var twice = await table.RemoveRow(grain, name, second!);
        var third = await table.UpsertRow(Reminder(grain, name));
        var late = await table.RemoveRow(grain, name, second!);

        Assert.Equal((false, false, false), (stale, wrongName, wrongGrain));
        Assert.Equal((true, false, false), (right, twice, late));
        Assert.Equal(3, new[] { first, second, third }.Distinct().Count());
        Assert.Equal(third, (await table.ReadRow(grain, name))!.ETag);
    }

    [Fact]
    public async Task Concurrent_writes_of_several_silos_lose_no_reminder_and_share_no_ETag()
    {
        RegisterDatabases.Need();
        var service = Make.Name();
        using var left = await TableAsync(service);
        using var right = await TableAsync(service);
        var grain = Grain("busy");

        var etags = await Task.WhenAll(Enumerable.Range(0, 20).Select(i =>
            (i % 2 == 0 ? left : right).UpsertRow(Reminder(grain, $"r{i / 2}"))));
        var rows = (await left.ReadRows(grain)).Reminders;
        var removed = await Task.WhenAll(rows.SelectMany(row => new[]
        {
            left.RemoveRow(grain, row.ReminderName, row.ETag!), right.RemoveRow(grain, row.ReminderName, row.ETag!),
        }));

        Assert.Equal(20, etags.Distinct().Count());
        Assert.Equal(10, rows.Count);
        Assert.All(rows, row => Assert.Contains(row.ETag, etags));
        Assert.Equal(10, removed.Count(each => each));
        Assert.Empty((await right.ReadRows(grain)).Reminders);
    }

    [Fact]
    public async Task A_range_of_the_ring_begins_behind_its_first_place_and_may_go_round()
    {
        RegisterDatabases.Need();
        var service = Make.Name();
        using var table = await TableAsync(service);
        using var elsewhere = await TableAsync($"{service}/x");
        var grains = Enumerable.Range(0, 150).Select(_ => Grain(Guid.NewGuid().ToString())).ToList();
        await Task.WhenAll(grains.Select(grain => table.UpsertRow(Reminder(grain, "r"))));
        await elsewhere.UpsertRow(Reminder(Grain("x"), "r"));
        var places = grains.Select(grain => grain.GetUniformHashCode()).Order().ToList();
        List<(uint Begin, uint End)> ranges =
        [
            (0, 0), (0, uint.MaxValue), (uint.MaxValue, 0), (uint.MaxValue, uint.MaxValue), (5, 5), (7, 6),
            (places[3], places[9]), (places[3] - 1, places[9]), (places[3], places[9] - 1), (places[9], places[3]),
            (places[3], places[3]), (places[0], places[^1]), (places[^1], places[0]), (places[7] - 1, places[7]),
        ];

        foreach (var (begin, end) in ranges)
        {
            var found = (await table.ReadRows(begin, end)).Reminders.Select(row => row.GrainId);

            var expected = grains.Where(grain => grain.GetUniformHashCode() is var place
                && (begin < end ? place > begin && place <= end : place > begin || place <= end));
            Assert.True(expected.ToHashSet().SetEquals(found), $"{begin:x8} to {end:x8}");
            Assert.Equal(expected.Count(), found.Count());
        }
    }

    [Fact]
    public async Task A_table_is_cleared_for_its_service_alone()
    {
        RegisterDatabases.Need();
        using var table = await TableAsync();
        using var other = await TableAsync();
        foreach (var each in (CasPaxosReminderTable[])[table, other])
        {
            await each.UpsertRow(Reminder(Grain("g"), "r"));
        }

        await table.TestOnlyClearTable();

        Assert.Empty((await table.ReadRows(0, 0)).Reminders);
        Assert.Single((await other.ReadRows(0, 0)).Reminders);
    }

    [Fact]
    public async Task Writes_whose_answers_are_lost_are_made_once()
    {
        RegisterDatabases.Need();
        using var table = await TableAsync(losses: new Losses(0.2));
        var made = new ConcurrentDictionary<GrainId, string>();

        await Task.WhenAll(Enumerable.Range(0, 30).Select(async i =>
        {
            var grain = Grain($"{i % 5}");
            made[Grain($"{i}")] = (await table.UpsertRow(Reminder(grain, $"r{i}")))!;
        }));
        var rows = (await table.ReadRows(0, 0)).Reminders;
        var removed = await Task.WhenAll(rows.Select(row => table.RemoveRow(row.GrainId, row.ReminderName, row.ETag!)));

        Assert.Equal(made.Values.Order(), rows.Select(row => row.ETag).Order());
        Assert.All(removed, Assert.True);
        Assert.Empty((await table.ReadRows(0, 0)).Reminders);
    }

    [Fact]
    public async Task A_reminder_of_another_format_is_neither_read_nor_changed_and_stops_no_other()
    {
        RegisterDatabases.Need();
        using var table = await TableAsync("formats");
        var (grain, neighbour) = (Grain("g"), Grain("h"));
        await table.UpsertRow(Reminder(neighbour, "r"));
        var client = new RegisterClient(
            Postgres.Cluster.Configuration, Postgres.Cluster.Acceptors, options: PatientOptions.Client);
        var key = new RegisterKey($"reminders/formats/{grain.GetUniformHashCode():x8}/kind%2Fg/r");
        var put = (Outcome.Applied)await client.PutAsync(key, Encoding.UTF8.GetBytes("{\"format\":3}"));

        var read = await Assert.ThrowsAsync<InvalidDataException>(() => table.ReadRow(grain, "r"));
        await Assert.ThrowsAsync<InvalidDataException>(() => table.UpsertRow(Reminder(grain, "r")));
        await Assert.ThrowsAsync<InvalidDataException>(() => table.RemoveRow(grain, "r", "any"));
        await client.PutAsync(
            new RegisterKey($"{key}2"), Encoding.UTF8.GetBytes("{\"format\":2,\"name\":\"r2\",\"eTag\":\"a\"}"));
        await table.UpsertRow(Reminder(grain, "good"));
        var range = await table.ReadRows(0, 0);
        var ofGrain = await table.ReadRows(grain);

        Assert.Contains("format 3", read.Message, StringComparison.Ordinal);
        Assert.Equal(put.ETag, ((Outcome.Applied)await client.GetAsync(key)).ETag);
        Assert.Equal(2, range.Reminders.Count);
        Assert.Contains(range.Reminders, row => row.GrainId == neighbour);
        Assert.Equal("good", Assert.Single(ofGrain.Reminders).ReminderName);
    }

    // With such records, Orleans' reminder service would fail, or would remind a grain twice.
    [Fact]
    public async Task Records_that_are_no_reminder_of_their_key_are_left_out_and_named()
    {
        RegisterDatabases.Need();
        using var log = new RecordingLogger();
        using var table = await TableAsync("strange", log: log);
        var grain = Grain("g");
        await table.UpsertRow(Reminder(grain, "good"));
        var client = new RegisterClient(
            Postgres.Cluster.Configuration, Postgres.Cluster.Acceptors, options: PatientOptions.Client);
        var prefix = $"reminders/strange/{grain.GetUniformHashCode():x8}/kind%2Fg/";
        var good = Encoding.UTF8.GetString(
            ((Outcome.Applied)await client.GetAsync(new RegisterKey($"{prefix}good"))).Current.Payload.Span);
        (string Key, string Record)[] strange =
        [
            ($"{prefix}copy", good),
            (prefix, good.Replace("\"good\"", "\"\"", StringComparison.Ordinal)),
            ($"{prefix}never", good.Replace("good", "never", StringComparison.Ordinal)
                .Replace("\"period\":\"", "\"period\":\"-", StringComparison.Ordinal)),
            ("reminders/strange/zzz", "text"),
        ];
        foreach (var (key, record) in strange)
        {
            await client.PutAsync(new RegisterKey(key), Encoding.UTF8.GetBytes(record));
        }

        var range = await table.ReadRows(0, 0);
        var ofGrain = await table.ReadRows(grain);

        Assert.Equal("good", Assert.Single(range.Reminders).ReminderName);
        Assert.Equal(["good", "never"], ofGrain.Reminders.Select(row => row.ReminderName));
        Assert.All(strange, each => Assert.Contains(
            log.Messages, line => line.Contains($"'{each.Key}'") || line.Contains($"'{each.Key.Split('/')[^1]}' of")));
    }

    // Each reminder has its own register. So the size limit of a register limits neither their number nor their total
    // size.
    [Fact]
    public async Task A_grain_may_have_thousands_of_reminders_and_long_names()
    {
        RegisterDatabases.Need();
        using var table = await TableAsync();
        var grain = Grain(new string('k', 700));
        var names = Enumerable.Range(0, 3_000).Select(i => $"r{i}").Append(new string('é', 700)).ToList();

        var etags = await Task.WhenAll(names.Select(name => table.UpsertRow(Reminder(grain, name))));
        var rows = (await table.ReadRows(grain)).Reminders;
        var last = await table.ReadRow(grain, names[^1]);

        Assert.True(names.ToHashSet().SetEquals(rows.Select(row => row.ReminderName)));
        Assert.Equal((grain, etags[^1]), (last!.GrainId, last.ETag));
        Assert.True(await table.RemoveRow(grain, names[^1], etags[^1]!));
    }

    // Silos load their reminders in this way, and load them again whenever the cluster changes.
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Ranges_are_scanned_and_not_read_row_by_row_however_many_are_asked_for_at_once()
    {
        RegisterDatabases.Need();
        var counts = new Statements();
        using var table = await TableAsync(wrap: counts.Wrap, timeout: TimeSpan.FromMinutes(3));
        await Task.WhenAll(
            Enumerable.Range(0, 2_500).Select(i => table.UpsertRow(Reminder(Grain($"g{i}"), "r"))));

        ReminderTableData? all = null;
        var read = await counts.CountAsync(async () => all = await table.ReadRows(0, 0));
        var many = await Task.WhenAll(Enumerable.Range(0, 1_000).Select(i => table.ReadRows((uint)i, (uint)i + 1)));

        Assert.Equal(2_500, all!.Reminders.Count);
        Assert.Equal((0, 0, 0), read); // Except for the scans.
        Assert.Equal(1_000, many.Length);
    }

    private static GrainId Grain(string key) => GrainId.Create("kind", key);

    private static ReminderEntry Reminder(GrainId grain, string name) => new()
    {
        GrainId = grain,
        ReminderName = name,
        StartAt = DateTime.UtcNow,
        Period = TimeSpan.FromMinutes(7),
    };

    private async Task<CasPaxosReminderTable> TableAsync(
        string? service = null,
        Losses? losses = null,
        Func<IAcceptor, IAcceptor>? wrap = null,
        ILogger? log = null,
        TimeSpan? timeout = null)
    {
        var options = Make.Databases(new CasPaxosReminderOptions(), Postgres.ConnectionStrings);
        options.Timeout = timeout ?? TimeSpan.FromMinutes(1);
        var host = WrappedRegisters.HostOf(options, losses is null ? wrap : losses.Wrap, Make.NoServices);
        _hosts.Add(host);
        await host.StartAsync();
        var table = new CasPaxosReminderTable(
            host.Registers, service ?? Make.Name(), options.Timeout, log ?? NullLogger.Instance);
        await table.StartAsync();
        return table;
    }
}
