#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using CasPaxos.Acceptors;
using CasPaxos.Coordination;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Testing;
using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using Orleans.DurableJobs;
using Orleans.Runtime.Providers;
using Orleans.Streams;

namespace CasPaxos.Console.Tests.Alerts;

/// <summary>The exporter sees all silos of this process, so no other test may run.</summary>
[CollectionDefinition(nameof(ApplicationAlertTests), DisableParallelization = true)]
public sealed class ApplicationAlertCollection;

/// <summary>The features, the load and the data of an application go wrong. Its silos count as one.</summary>
[Collection(nameof(ApplicationAlertTests))]
[Trait("Category", "Slow")]
public sealed class ApplicationAlertTests : IAsyncLifetime, ICertificateSource
{
    private readonly TestScope _scope = new();
    private readonly ShiftedClock _clock = new();
    private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private DateTimeOffset _certificateEnd = DateTimeOffset.UtcNow.AddYears(1);
    private TestCluster _cluster = null!;
    private ReplicaServer[]? _servers;
    private AlertRules _rules = null!;

    IReadOnlyList<CertificateInUse> ICertificateSource.Certificates => [new("silo", _certificateEnd)];

    private IRegisterClient Registers => _cluster.Silo.Get<IRegisterClient>();

    public async ValueTask InitializeAsync()
    {
        AlertRules.RequireTool();
        var builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        var exporter = _scope.AddServer(builder.Build());
        var metrics = Sdk.CreateMeterProviderBuilder().AddMeter(Telemetry.Name).AddPrometheusExporter().Build();
        exporter.MapPrometheusScrapingEndpoint("/metrics", _scope.AddServer(metrics), null, null);
        await exporter.StartAsync();
        _rules = new(_scope, [new(exporter.Urls.Single())]);
    }

    public ValueTask DisposeAsync()
    {
        _end.TrySetResult();
        return _scope.DisposeAsync();
    }

    [Fact]
    public Task Alerts_fire_on_nodes() => RaiseAllAsync(product: null);

    [Fact]
    public Task Alerts_fire_on_PostgreSQL() => RaiseAllAsync(DatabaseProduct.Postgres);

    [Fact]
    public Task Alerts_fire_on_MariaDB() => RaiseAllAsync(DatabaseProduct.MariaDb);

    [Fact]
    public async Task The_databases_of_a_provider_raise_the_alerts_without_a_register_service()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var postgres = _scope.AddServer(await PostgresTestCluster.StartAsync());
        await _scope.StartClusterAsync(new()
        {
            Store = new TestStore.Given(),
            Configure = silo => silo.AddCasPaxosGrainStorageAsDefault(
                options => postgres.ConnectionStrings.ToList().ForEach(options.ConnectionStrings.Add)),
        });

        await _rules.RaiseAsync(postgres.Servers[2].KillAsync, "TeamAtRisk", "DatabaseNeedsAttention");
        await _rules.RaiseAsync(postgres.Servers[1].KillAsync, "TeamWithoutQuorum");
    }

    private async Task RaiseAllAsync(DatabaseProduct? product)
    {
        _cluster = await _scope.StartClusterAsync(new()
        {
            Store = product is { } databases
                ? new TestStore.Postgres(await StartDatabasesAsync(databases)) { NeedsInit = true }
                : new TestStore.Nodes(3),
            Silos = 3,
            Configure = silo => AddFeatures(product is null ? silo : silo.AddCasPaxosGrainStorageAsDefault()),
            ConfigureByNumber = AddToOne,
        });

        await _rules.RaiseAsync(
            BreakHostAsync, "CertificateExpiresSoon", "CertificateExpires", "ClockSkew", "LockLost");
        await _rules.RaiseAsync(BreakBackupsAsync, "BackupFails", "BackupOverdue", "ContinuousBackupOverdue");
        await _rules.RaiseAsync(BreakJobsAndViewAsync, "DurableJobsFailed", "JobShardPoisoned", "QueryLacksRows");
        await _rules.RaiseAsync(() => SendAsync("Slowtown"), "QueryLags");
        await _rules.RaiseAsync(BreakStreamsAsync, "ConsumerStuck", "StreamLags", "StreamBacklogFull", "DeadLetters");
        await RaiseByLoadAsync(
            "Conflicts", 3, silo => _cluster[silo].Get<IRegisterClient>().PutAsync(new("hot"), default));
        await RaiseByLoadAsync("Overloaded", 5000, caller => Registers.PutAsync(new($"many/{caller}"), default));
        await _rules.RaiseAsync(DamageAsync, "DamagedValue", "Contradiction", "Unrepaired");
        await _rules.RaiseAsync(BreakErasingAsync, "TombstonesOverdue");
    }

    private async Task<IEnumerable<string>> StartDatabasesAsync(DatabaseProduct product)
    {
        Skip.For(ReplicaServer.SkipReason);
        _servers = await ReplicaServer.StartAllAsync(_scope, [product, product, product]);
        return _servers.Select(static server => server.ConnectionString);
    }

    private void AddFeatures(ISiloBuilder silo) => silo
        .AddCasPaxosStreams("stuck", static streams => streams.Queues = 1, GiveUpAfter(TimeSpan.FromHours(1)))
        .AddCasPaxosStreams("strict", static streams => streams.Queues = 1, GiveUpAfter(TimeSpan.FromSeconds(1)))
        .AddCasPaxosStreams(
            "small",
            static streams =>
            {
                streams.Queues = 1;
                streams.BacklogBytesMax = 65536;
            },
            GiveUpAfter(TimeSpan.FromHours(1)))
        .Configure<CasPaxosOptions>(options =>
        {
            options.BackupInterval = options.ContinuousBackupInterval = TimeSpan.FromSeconds(2);
            options.VerifyInterval = options.EraseInterval = TimeSpan.FromSeconds(2);
            options.VerifyRate = 100_000;
            options.BackupDirectory = _scope.PathOf("backups", "files");
            options.ContinuousBackup = _scope.PathOf("backups", "continuous");
        })
        .Services.AddSingleton<ICertificateSource>(this);

    /// <summary>The exporter would keep only the last of several gauges with the same tags.</summary>
    private void AddToOne(ISiloBuilder silo, int number)
    {
        if (number == 0)
        {
            silo.UseCasPaxosDurableJobs().Configure<DurableJobsOptions>(static jobs =>
            {
                jobs.ShardDuration = TimeSpan.FromDays(36_500); // So that the test never meets its end.
                jobs.ShouldRetry = static (_, _) => null;
            });
            silo.AddCasPaxosView<PostcardDb>(
                "postcards", version: 1, map => map.State<IPostcardGrain, Postcard, PostcardRow>("postcard", Map));
            silo.Services.AddSingleton(
                services => new ClockWatch(services, NullLogger<ClockWatch>.Instance) { Time = _clock });
        }
    }

    private static Action<ISiloPersistentStreamConfigurator> GiveUpAfter(TimeSpan time) => orleans =>
    {
        orleans.ConfigureBackoffProvider(static (_, _) => (IMessageDeliveryBackoffProvider)new ShortBackoff());
        orleans.ConfigurePullingAgent(agents => agents.Configure(options => options.MaxEventDeliveryTime = time));
    };

    private IEnumerable<PostcardRow> Map(GrainId id, Postcard postcard)
    {
        if (postcard.City == "Slowtown")
        {
            _end.Task.Wait();
        }

        return postcard.City == "Nowhere" ? throw new FormatException() : [new($"{id.Key}", postcard.City)];
    }

    private Task SendAsync(string city) => _cluster.Client.GetGrain<IPostcardGrain>(city).SendAsync(city);

    private async Task RaiseByLoadAsync(string alert, int callers, Func<int, Task> call)
    {
        await using var load = new Load();
        await _rules.RaiseAsync(() => load.AddAsync(callers, call), alert);
    }

    private async Task BreakHostAsync()
    {
        _certificateEnd = DateTimeOffset.UtcNow.AddHours(1);
        _clock.Shift = TimeSpan.FromMinutes(1);
        var locks = _scope.AddClient(new Coordinator(Registers));
        await locks.AcquireAsync("printer");
        await _scope.AddClient(new Coordinator(Registers)).ForceReleaseAsync("printer");
    }

    /// <summary>A backup that is under way may make the folder again.</summary>
    private Task BreakBackupsAsync() => Eventually.HoldsAsync(async () =>
    {
        Directory.Move(_scope.PathOf("backups"), _scope.PathOf($"{Guid.NewGuid()}"));
        var blocking = File.WriteAllTextAsync(_scope.PathOf("backups"), "no folder");
        await blocking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return blocking.IsCompletedSuccessfully;
    });

    private async Task BreakJobsAndViewAsync()
    {
        await SendAsync("Nowhere");
        await _cluster.Silo.Get<ILocalDurableJobManager>().ScheduleJobAsync(
            new() { Target = GrainId.Create("postcard", "p"), JobName = "print", DueTime = DateTimeOffset.UtcNow },
            default);

        // Orleans sets this mark after the fourth owner of a shard has died.
        var logs = _scope.AddClient(new LogClient(Registers));
        var shard = await Eventually.ReachedAsync(
            async () => await logs.ListAsync("orleans/journals/").SingleAsync(),
            static log => log.Metadata.Keys.Any(static key => key.Contains("Failed")));
        await logs.GetLog(shard.Name).SetMetadataAsync(
            new Dictionary<string, string>(shard.Metadata) { ["DurableJobsPoisoned"] = "True" });
    }

    private async Task BreakStreamsAsync()
    {
        var (stuck, strict, small) = (await OpenAsync("stuck"), await OpenAsync("strict"), await OpenAsync("small"));
        await strict.OnNextAsync("poison");
        foreach (var batch in Enumerable.Range(0, 10_100).Chunk(1000))
        {
            await Task.WhenAll(batch.Select(_ => stuck.OnNextAsync("")));
        }

        await Assert.ThrowsAsync<StreamQueueFullException>(
            () => Task.WhenAll(Enumerable.Range(0, 10).Select(_ => small.OnNextAsync(new string('x', 20_000)))));

        async Task<IAsyncStream<string>> OpenAsync(string provider)
        {
            var stream = _cluster.Client.GetStreamProvider(provider).GetStream<string>("postcards", "all");
            await stream.SubscribeAsync(static (string _, StreamSequenceToken? _) => throw new FormatException());
            return stream;
        }
    }

    /// <summary>Each replica gets a value without its checksum, and a value of its own for a common ballot.</summary>
    private async Task DamageAsync()
    {
        var (configuration, slots) = _cluster.Silo.Get<RegisterHost>().View;
        var ballot = new Ballot(Ballot.CounterAt(DateTimeOffset.UtcNow.AddSeconds(5)), new ProposerId(Guid.NewGuid()));
        RegisterKey[] keys = [new("damaged"), new("contradicted")];
        foreach (var (number, slot) in slots.Index())
        {
            foreach (var key in keys)
            {
                var record = RegisterRecord.None with { Version = 1, IsTombstone = false, Payload = new byte[number] };
                var value = RecordCodec.Encode(record).Bytes;
                new ValueChecksum(keys[1]).Write(value.Span, ballot);
                var accept = new AcceptorRequest.Accept(configuration.Epoch, ballot, value, Ballot.Zero);
                var replies = await slot!.Acceptor.AskAsync([new(key, accept)], default);
                Assert.IsType<AcceptorReply.Accepted>(replies[0]);
            }
        }

        await Task.WhenAll(keys.Select(key => Registers.GetAsync(key)));
    }

    /// <summary>An erasure needs all replicas.</summary>
    private async Task BreakErasingAsync()
    {
        await (_servers is null ? _cluster.StopAsync(2) : _servers[2].Server.KillAsync());
        var (configuration, slots) = _cluster.Silo.Get<RegisterHost>().View;
        var ballot = new Ballot(Ballot.CounterAt(DateTimeOffset.UtcNow), new ProposerId(Guid.NewGuid()));
        foreach (var batch in Enumerable.Range(0, 10_000).Select(Delete).Chunk(250))
        {
            await Task.WhenAll(slots.Take(2).Select(slot => slot!.Acceptor.AskAsync(batch, default)));
        }

        foreach (var silo in Enumerable.Range(0, _servers is null ? 2 : 3))
        {
            _cluster[silo].Get<RegisterHost>().Registers.Client.Sweeper.Clock = new FastClock();
        }

        AcceptorCall Delete(int number)
        {
            var key = new RegisterKey($"deleted/{number:00000}");
            var value = RecordCodec.Encode(RegisterRecord.None with { Version = 1 }).Bytes;
            new ValueChecksum(key).Write(value.Span, ballot);
            return new(key, new AcceptorRequest.Accept(configuration.Epoch, ballot, value, Ballot.Zero));
        }
    }

    /// <summary>A second counts as an hour.</summary>
    private sealed class FastClock : TimeProvider
    {
        public override long TimestampFrequency => base.TimestampFrequency / 3600;
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }

    private sealed class ShortBackoff : IMessageDeliveryBackoffProvider
    {
        public TimeSpan Next(int attempt) => TimeSpan.FromMilliseconds(200);
    }
}
