using System.Text.Json.Nodes;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests.Rehearsing;

public sealed class RehearsalTests(RehearsedCluster cluster) : IClassFixture<RehearsedCluster>
{
    private static readonly string[] Expected =
    [
        "ApplyFails Counted 1 purse/negative",
        "ApplyFails Counted 1 tariff/zero",
        "Changed Single 1 box`1[[float]]/exact",
        "Dropped Counted.Fee 1 purse/long",
        "Dropped Purse.Points 1 purse/points",
        "NotChecked Purse 1 keyed/good",
        "NotChecked basket 1 basket/a",
        "Refused Basket 1 basket/newer",
        "Refused Basket.Count 1 basket/text",
        "Refused Basket.Count 1 packed/text",
        "Refused BasketV2 1 upgraded/zero",
        "Refused Counted.Number 1 purse/text",
        "Refused Purse.Sum 1 purse/sum",
        "Unclaimed basket.former 1 basket/a",
        "Unclaimed renamed 1 renamed/a",
        "UnknownMember Basket.Fax 1 upgraded/fax",
        "UnknownMember Basket.Fax 5 basket/a basket/b basket/c",
        "UnknownMember Basket.Points 1 packed/wider",
        "UnknownMember TransactionalStateRecord<Basket>.CommittedState.Fax 1 trade/fax",
        "UnreadableEvent Refunded 1 purse/history",
        "WriteRefused Basket.Coupon 1 packed/json",
        "WriteRefused Basket.Fax 1 upgraded/fax",
    ];

    [Theory]
    [InlineData("backup")]
    [InlineData("listing")]
    public async Task A_backup_shows_each_member_with_counts_and_keys_but_without_values(string file)
    {
        var report = await RehearseAsync(new() { Backup = $" \"{cluster.PathOf(file)}\" " });

        AssertExpected(report);
        Assert.Equal((18, 10, 32, 9), (report.States, report.Journals, report.Events, report.ExitCode));
        Assert.DoesNotContain("secret", $"{report}");
    }

    [Fact]
    public async Task A_running_cluster_shows_the_same_and_neither_it_nor_the_data_directory_is_touched()
    {
        var before = await ListAsync();

        AssertExpected(await RehearseAsync(new()));
        AssertExpected(await RehearseAsync(new() { Cluster = cluster.Registers }));
        AssertExpected(await cluster.Running.Services.RehearseCasPaxosAsync());

        Assert.Equal(before, await ListAsync());
        Assert.False(Directory.Exists(cluster.PathOf("unused")));

        async Task<IEnumerable<ListedRegister>> ListAsync() =>
        [
            .. (await cluster.Registers.ListAsync(new ListQuery(ReservedKeys.Grains))).Registers,
            .. (await cluster.Registers.ListAsync(new ListQuery(ReservedKeys.Logs))).Registers,
        ];
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_continuous_backup_shows_the_same_with_its_key()
    {
        var (place, keys) = (cluster.PathOf("continuous"), cluster.PathOf("keys"));

        await Eventually.ReachedAsync(
            () => RunAsync(place, "--backup-key-file", keys), run => run.Text.Contains("UnreadableEvent Refunded"));

        AssertExpected(await RehearseAsync(new() { Backup = place, BackupKeyFile = keys }));
        Assert.Equal(6, (await RunAsync(place)).Code);
        Assert.Equal(1, (await RunAsync(place, "--backup-key-file", keys, "--at", "2020-01-01T00:00Z")).Code);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_grains_that_it_calls_refused_fail_in_a_silo_and_others_work()
    {
        var report = await RehearseAsync(new() { Backup = cluster.PathOf("backup") });
        var refused = report.Findings.Where(one => one.Kind is FindingKind.Refused or FindingKind.WriteRefused)
            .SelectMany(one => one.Keys).ToList();

        Assert.Equal(8, refused.Count);
        await Task.WhenAll(refused.Select(id => Assert.ThrowsAnyAsync<Exception>(() => cluster.Grain(id).SaveAsync())));
        foreach (var id in new[] { "basket/good", "packed/good", "packed/wider", "upgraded/good", "purse/history" })
        {
            await cluster.Grain(id).SaveAsync();
        }
    }

    [Fact]
    public async Task Data_that_fits_passes_and_a_mistyped_service_does_not()
    {
        using var other = cluster.Build(silo => silo.Configure<ClusterOptions>(ids => ids.ServiceId = "other"));
        using var mistyped = cluster.Build(silo => silo.Configure<ClusterOptions>(ids => ids.ServiceId = "S"));

        var passed = await RehearseAsync(new() { Backup = cluster.PathOf("backup") }, other);
        var empty = await RehearseAsync(new() { Backup = cluster.PathOf("backup") }, mistyped);

        Assert.Equal((0, 1, 9, 0), (passed.ExitCode, passed.States, empty.ExitCode, empty.States));
        Assert.Contains("belongs to the service 's', and this build's ServiceId is 'S'", $"{empty}");
    }

    [Fact]
    public async Task Data_that_another_prefix_or_provider_would_hide_is_unclaimed()
    {
        using var moved = cluster.Build(silo => silo
            .AddCasPaxosGrainStorage("packed", storage => storage.KeyPrefix = "elsewhere")
            .AddMemoryGrainStorageAsDefault()
            .AddLogStorageBasedLogConsistencyProviderAsDefault());

        var report = await RehearseAsync(new() { Backup = cluster.PathOf("backup") }, moved);

        Assert.Superset(
            new HashSet<string> { "packed.state", "basket.state", "purse" },
            report.Findings.Where(one => one.Kind == FindingKind.Unclaimed).Select(one => one.Name).ToHashSet());
    }

    [Fact]
    public async Task It_says_that_it_cannot_compare_the_members_of_an_unknown_format()
    {
        using var opaque = cluster.Build(silo => silo
            .AddCasPaxosGrainStorageAsDefault(storage => storage.GrainStorageSerializer = new OpaqueSerializer())
            .AddCasPaxosLogConsistencyProviderAsDefault(
                events => (events.GrainStorageSerializer, events.KeepEvents) = (new OpaqueSerializer(), null)));

        var report = await RehearseAsync(new() { Backup = cluster.PathOf("backup") }, opaque);

        var skipped = report.Findings.Where(one => one.Kind == FindingKind.NotChecked).ToList();
        Assert.Contains(skipped, one => one is { GrainType: "basket", Name: "Basket" });
        Assert.Contains(skipped, one => one is { GrainType: "purse", Name: "Purse" });
    }

    [Fact]
    public async Task An_intended_change_can_be_accepted_but_a_refusal_cannot()
    {
        var (code, text) = await RunAsync(
            cluster.PathOf("backup"), "--accept", "Basket.Fax", "--accept=Basket.Count", "--json", "--A:Setting", "1");

        var report = JsonNode.Parse(text)!;
        var accepted = report["findings"]!.AsArray().Where(one => (bool)one!["isAccepted"]!);
        Assert.Equal(9, code);
        Assert.Equal(
            ["UnknownMember Basket.Fax false"],
            accepted.Select(one => $"{one!["kind"]} {one["name"]} {one["isProblem"]}").Distinct());
        Assert.Contains("Basket.Count", $"{Assert.Single(report["warnings"]!.AsArray())}");
    }

    [Theory]
    [InlineData(0, "Exit codes", "--help")]
    [InlineData(1, "no option --acept", "--acept", "x")]
    [InlineData(1, "needs a value", "--accept", "--rate", "1")]
    [InlineData(1, "whole number", "--rate", "fast")]
    [InlineData(1, "at least 1", "--rate", "0")]
    [InlineData(1, "is empty", "")]
    [InlineData(1, "only one backup", "a", "b")]
    [InlineData(1, "only to a backup", "--at", "20m ago")]
    [InlineData(6, "missing.jsonl", "missing.jsonl")]
    public async Task Wrong_arguments_are_explained(int code, string message, params string[] args)
    {
        var run = await RunAsync(args);

        Assert.Contains(message, run.Text);
        Assert.Equal(code, run.Code);
    }

    [Fact]
    public async Task A_backup_that_is_cut_short_gives_no_result()
    {
        await File.WriteAllLinesAsync(cluster.PathOf("short"), File.ReadLines(cluster.PathOf("backup")).SkipLast(1));

        var (code, text) = await RunAsync(cluster.PathOf("short"));

        Assert.Contains("without a trailer", text);
        Assert.Equal(6, code);
    }

    [Fact]
    public async Task A_cluster_that_does_not_answer_gives_no_result()
    {
        using var astray = cluster.Build(silo => silo.UseCasPaxosCluster(
            options => options.Node = options.Nodes[0] = $"http://127.0.0.1:{FreePorts.Next()}"));

        var failure = await Assert.ThrowsAsync<IOException>(() => RehearseAsync(new(), astray));

        Assert.StartsWith("The cluster cannot be read.", failure.Message);
    }

    [Fact]
    public void The_report_does_not_grow_with_the_data()
    {
        var tally = new FindingTally();
        for (var index = 0; index < 3000; index++)
        {
            tally.Add("grain", $"{index}", [new(FindingKind.Dropped, "State", $"Member{index}", "")]);
        }

        var findings = tally.ToReport("", []).Findings;

        Assert.Equal((FindingTally.FindingsMax + 1, 3000), (findings.Count, findings.Sum(one => one.Count)));
        Assert.Equal(3, findings.Max(one => one.Keys.Count));
    }

    [Fact]
    public void The_spool_keeps_the_parts_of_roots_apart_in_any_order_and_with_repeats()
    {
        using var spool = new PartSpool(buckets: 3);
        var roots = Enumerable.Range(1, 20).Select(length => new RegisterKey(new string('k', 50 * length))).ToList();
        var parts =
            (from root in roots.Index() from index in Enumerable.Range(0, 10) select (root, index % 5)).ToArray();
        new Random(1).Shuffle(parts);

        foreach (var ((number, root), index) in parts)
        {
            spool.Add(Roots.PartKeys.Of(root, new(Guid.Empty, index)), new[] { (byte)((10 * number) + index) });
        }

        Assert.All(roots, (root, number) =>
            Assert.Equal(Enumerable.Range(10 * number, 5), spool.Find(root).Select(part => (int)spool.Read(part)[0])));
    }

    private static void AssertExpected(RehearsalReport report)
    {
        var found = report.Findings.Select(one => $"{one.Kind} {one.Name} {one.Count} {string.Join(' ', one.Keys)}");
        Assert.Empty(found.Except(Expected));
        Assert.Equal(Expected, found.Order(StringComparer.Ordinal));
    }

    private Task<RehearsalReport> RehearseAsync(RehearsalOptions options, IHost? build = null) =>
        (build ?? cluster.Candidate).Services.RehearseCasPaxosAsync(options);

    private async Task<(int Code, string Text)> RunAsync(params string[] args)
    {
        using var text = new StringWriter();
        return (await RehearsalCommand.RunAsync(cluster.Candidate.Services, args, text, text, default), $"{text}");
    }

    private sealed class OpaqueSerializer : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => new("no JSON");

        public T Deserialize<T>(BinaryData input) => input.ToObjectFromJson<T>()!;
    }
}
