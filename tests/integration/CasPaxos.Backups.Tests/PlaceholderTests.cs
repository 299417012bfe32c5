using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

/// <summary>A restore replaces what silos have created by themselves, and nothing else.</summary>
public sealed class PlaceholderTests : IAsyncLifetime
{
    private static readonly ProviderName Provider = new("shop", "events");
    private static readonly string Queue = new QueueName(Provider, 0).Log;
    private static readonly MoveRecord Move = MoveRecord.Begin(new("shop", "Default", "grains"), default);

    /// <summary>Acceptors in memory take no snapshots.</summary>
    private static ImportOptions Options => FileImport.NewOptions() with { AcceptLoss = true };

    private readonly TemporaryFolder _folder = new("caspaxos-placeholder-");
    private readonly RegisterClient _source = MemoryCluster.Create();
    private readonly RegisterClient _target = MemoryCluster.Create();

    private BackupSource Backup => new(_folder.PathOf("backup"));

    public async ValueTask InitializeAsync()
    {
        await AppendAsync(_source, Queue, 1);
        await AppendAsync(_source, "orleans/journals/shop/Default/jobs/shards/1", 1);
        await _source.PutAsync(Move.Subject.Key, (Move with { Stage = MoveStage.Moving }).Encode());
        await _source.PutAsync(new("z"), new byte[1]);
        await new BackupAdmin(_source).BackupAsync(Backup.Location, new(), default);
    }

    [Fact]
    public async Task Empty_logs_of_streams_and_a_move_that_has_not_begun_give_way()
    {
        await using var logs = new LogClient(_target);
        await logs.GetLog(Queue).TakeOverAsync(create: true);
        await logs.GetLog(Provider.TurnLog).CreateAsync();
        await logs.GetLog(Provider.GrowthLog(4)).CreateAsync();
        await _target.PutAsync(Move.Subject.Key, Move.Encode());

        var result = await RestoreAsync();

        Assert.Equal((4, 0), (result.Created, result.Failed));
        Assert.Equal(1, await ReadQueueAsync());
        Assert.Equal(MoveStage.Moving, Assert.Single(await MoveRecord.ListAsync(_target, null, default)).Record.Stage);
    }

    [Fact]
    public async Task Empty_queues_beyond_those_of_the_file_go_unless_they_get_an_event_or_have_another_provider()
    {
        await using var logs = new LogClient(_target);
        var (empty, used) = (new QueueName(Provider, 1).Log, new QueueName(Provider, 2).Log);
        var other = new QueueName(Provider with { Name = "other" }, 1).Log;
        await Task.WhenAll(new[] { empty, used, other }.Select(name => logs.GetLog(name).CreateAsync()));
        var (input, options) = (new BackupInput(Backup, static _ => { }), Options);
        await using var file = await input.OpenAsync(default);
        var importer = await Importer.CheckAsync(
            _target, file, input.Survey(file, null, default), options with { IsRestore = true }, default);
        await AppendAsync(_target, used, 2);

        await importer.RunAsync(new Pace(_target.Time), default).CountAsync();

        var left = await _target.ListAsync(new ListQuery(ReservedKeys.Logs + ProviderName.AllQueues));
        Assert.Equal(
            [Queue, used, other], left.Registers.Select(static one => one.Key.Text[ReservedKeys.Logs.Length..]));
    }

    [Theory]
    [InlineData("event")]
    [InlineData("trimmed event")]
    [InlineData("log of the application")]
    [InlineData("unknown format")]
    [InlineData("move")]
    [InlineData("state")]
    public async Task Anything_else_beside_them_counts_as_use(string use)
    {
        await using var logs = new LogClient(_target);
        await logs.GetLog(Provider.GrowthLog(4)).CreateAsync();
        await (use switch
        {
            "event" or "trimmed event" => AppendAsync(_target, Queue, 2),
            "log of the application" => logs.GetLog("orders").CreateAsync(),
            "unknown format" => _target.PutAsync(new(ReservedKeys.Logs + Queue), new byte[3]),
            "move" => _target.PutAsync(Move.Subject.Key, (Move with { Stage = MoveStage.Done }).Encode()),
            _ => _target.PutAsync(new("grains/shop/basket/ada/state"), new byte[1]),
        });
        if (use == "trimmed event")
        {
            await logs.GetLog(Queue).TrimAsync((await logs.GetLog(Queue).GetStateAsync())!, 1);
        }

        var refusal = await Assert.ThrowsAsync<AdminException>(RestoreAsync);

        Assert.Contains("already used", refusal.Message);
        Assert.DoesNotContain("growths", refusal.Message);
    }

    [Fact]
    public async Task Queues_and_jobs_come_last_and_an_event_that_was_published_meanwhile_stays()
    {
        var (input, options) = (new BackupInput(Backup, static _ => { }), Options);
        await using var file = await input.OpenAsync(default);
        var importer = await Importer.CheckAsync(
            _target, file, input.Survey(file, null, default), options with { IsRestore = true }, default);
        await using var pages = importer.RunAsync(new Pace(_target.Time), default).GetAsyncEnumerator();

        await pages.MoveNextAsync();
        Assert.Equal(
            [Move.Subject.Key.Text, "z"],
            (await _target.ListAsync(new ListQuery(""))).Registers.Select(static one => one.Key.Text));
        await AppendAsync(_target, Queue, 2);
        await pages.MoveNextAsync();

        Assert.Equal([new ImportProblem(ReservedKeys.Logs + Queue, ImportResult.Conflict)], pages.Current);
        Assert.Equal(2, await ReadQueueAsync());
    }

    public ValueTask DisposeAsync()
    {
        _folder.Dispose();
        return ValueTask.CompletedTask;
    }

    private static async Task AppendAsync(RegisterClient cluster, string log, byte entry)
    {
        await using var logs = new LogClient(cluster);
        await logs.GetLog(log).AppendAsync(new LogBatch(new[] { entry }));
    }

    private Task<RestoreResult> RestoreAsync() =>
        new BackupAdmin(_target).ImportAsync(Backup, new() { AcceptLoss = true }, isRestore: true, default);

    private async Task<int> ReadQueueAsync()
    {
        await using var logs = new LogClient(_target);
        return Assert.Single((await logs.GetLog(Queue).ReadPageAsync(0)).Entries).Data.Span[0];
    }
}
