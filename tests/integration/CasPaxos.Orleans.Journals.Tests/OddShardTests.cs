#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Text;
using CasPaxos.Changes;
using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>No single shard of jobs keeps the search from the others.</summary>
public sealed class OddShardTests : IDisposable
{
    private const string Folder = "orleans/journals/s/Default/jobs/shards/";
    private const string Warning = "'search for durable jobs (Default)' keeps failing";

    private readonly RegisterClient _registers = new MemoryLogs().Registers;
    private readonly Chores _chores = new() { Fail = false };
    private readonly RecordingLogger _log = new();

    private LogClient Logs => new(_registers);

    [Fact]
    public async Task A_due_time_at_either_end_of_the_range_is_refused_each_time_and_stores_nothing()
    {
        await using var silo = await StartAsync();
        var jobs = silo.Services.GetRequiredService<ILocalDurableJobManager>();

        foreach (var due in (DateTimeOffset[])[default, default, DateTimeOffset.MaxValue])
        {
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => jobs.ScheduleJobAsync(
                new() { Target = GrainId.Create("chore", "a"), JobName = "odd", DueTime = due }, default));
        }

        Assert.Empty(await Logs.ListAsync(Folder).ToListAsync());
    }

    [Fact]
    public async Task The_jobs_of_a_stored_shard_of_the_year_one_run_and_so_do_later_ones()
    {
        await StoreAsync("0001", "odd");
        await StoreAsync("2020", "later");

        await using var silo = await StartAsync();

        await Eventually.HoldsAsync(async () => !await Logs.ListAsync(Folder).AnyAsync());
        Assert.Equal(["later", "odd"], _chores.Done.Order());
        Assert.DoesNotContain(2840, _log.Ids);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Shards_that_cannot_be_used_stop_no_other_and_degrade_the_health_until_they_are_mended()
    {
        var root = LogKeys.Of($"{Folder}2001");
        await _registers.PutAsync(root, "No log."u8.ToArray());
        var owner = await StoreAsync("2002", "owner", ("DurableJobsOwner", "nobody"));
        var time = await StoreAsync("2003", "time", ("DurableJobsMaxDueTime", "never"));
        var content = await StoreAsync("2004", "content");
        await (await content.TakeOverAsync()).AppendAsync(MemoryLogs.Batch("json\0No record.\n"));
        await StoreAsync("2020", "later");

        await using var silo = await StartAsync();

        await Eventually.HoldsAsync(() => Task.FromResult(_chores.Done.Contains("later")));
        await HealthAsync(silo, warns: true);
        await Eventually.HoldsAsync(() => Task.FromResult(silo.Services.GetRequiredService<JobRunner>().Describe()
            .Any(job => job.LastError?.Contains("Problems in all: 4.") == true)));

        await _registers.ExecuteAsync(root, new(new(Guid.NewGuid()), new Change.Delete(null)), timeout: null);
        await owner.SetMetadataAsync(MetadataOf("2002"));
        await time.SetMetadataAsync(MetadataOf("2003"));
        await (await content.TakeOverAsync()).ReplaceAsync(Encoding.UTF8.GetBytes(RecordsOf("2004", "content")));

        await Eventually.HoldsAsync(() => Task.FromResult(_chores.Done.Count == 4));
        await HealthAsync(silo, warns: false);
    }

    public void Dispose() => _log.Dispose();

    private static Task<HealthReportEntry> HealthAsync(TestSilo silo, bool warns) => Eventually.ReachedAsync(
        async () => (await silo.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync())
            .Entries["caspaxos-ready"],
        entry => entry.Description!.Contains(Warning) == warns && (!warns || entry.Status == HealthStatus.Degraded));

    private static string IdOf(string year) => $"{year}0101T0000000000000Z-a839822fb15a4e7aa5827019fadeeb30";

    private static Dictionary<string, string> MetadataOf(string year) => new()
    {
        ["$format"] = "json",
        ["DurableJobsClosed"] = "True",
        ["DurableJobsMinDueTime"] = $"{year}-01-01T00:00:00.0000000+00:00",
        ["DurableJobsMaxDueTime"] = $"{year}-01-01T01:00:00.0000000+00:00",
        ["DurableJobsMembershipVersion"] = "1",
    };

    private static string RecordsOf(string year, string job) =>
        "json\0" + """[0,["set","jobs",8]]""" + "\n" + """[8,["set",{"Kind":1,"Schedule":{"Job":{""" +
        $"\"Id\":\"{job}\",\"Name\":\"{job}\",\"DueTime\":\"{year}-01-01T00:00:02+00:00\"," +
        $"\"TargetGrainId\":\"chore/a\",\"ShardId\":\"{IdOf(year)}\"" + "}}}]]\n";

    private async Task<Log> StoreAsync(string year, string job, (string Name, string Value)? odd = null)
    {
        var metadata = MetadataOf(year);
        if (odd is { } property)
        {
            metadata[property.Name] = property.Value;
        }

        var log = Logs.GetLog(Folder + IdOf(year));
        await log.CreateAsync(metadata);
        await (await log.TakeOverAsync()).AppendAsync(MemoryLogs.Batch(RecordsOf(year, job)));
        return log;
    }

    private Task<TestSilo> StartAsync() => JournalSilos.StartSiloAsync(_registers, silo =>
    {
        silo.Services.AddSingleton(_chores).AddSingleton<ILoggerProvider>(_log).AddHealthChecks().AddCasPaxos();
        silo.UseCasPaxosDurableJobs().Configure<DurableJobsOptions>(options =>
        {
            options.ShardCheckInterval = TimeSpan.FromHours(1);
            options.ShardClaimRampUpDuration = TimeSpan.Zero;
        });
    });
}
