using System.Net;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Changes;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests.Rehearsing;

/// <summary>
/// A node with data as other builds have left it, and its backups. Each value that a report must not show is "secret".
/// </summary>
public sealed class RehearsedCluster : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("rehearsal");
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private readonly string _node = $"http://127.0.0.1:{FreePorts.Next()}";

    public IHost Running { get; private set; } = null!;

    /// <summary>Has the settings of the node, but is never started.</summary>
    public IHost Candidate { get; private set; } = null!;

    public RegisterClient Registers => Running.Services.GetRequiredService<SiloRegisters>().Client;

    public string PathOf(string name) => Path.Combine(_folder.FullName, name);

    public IRehearsedGrain Grain(string id) => Running.Grains().GetGrain<IRehearsedGrain>(GrainId.Parse(id));

    public IHost Build(Action<ISiloBuilder>? change = null, string data = "unused") => new HostBuilder()
        .UseOrleans(silo =>
        {
            silo.BeCheap().ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
                .Configure<ClusterOptions>(ids => ids.ServiceId = "s")
                .UseCasPaxosCluster(cluster =>
                {
                    cluster.Nodes.Add(_node);
                    cluster.ClusterSecrets.Add(_secret);
                    (cluster.Node, cluster.Listen) = (_node, new Uri(_node).Authority);
                    (cluster.DataDirectory, cluster.AllowAnyFileSystem) = (PathOf(data), true);
                })
                .AddCasPaxosGrainStorage("packed", storage => storage.Serializer = StateSerializer.Binary)
                .AddCasPaxosStateUpgrade<Basket, BasketV2>(old => new(100 / old.Count))
                .AddCasPaxosLogConsistencyProviderAsDefault(events => events.KeepEvents = 10)
                .Services.AddSingleton(new Tariff(100));
            change?.Invoke(silo);
        })
        .Build();

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(PathOf("keys"), _secret);
        Candidate = Build();
        Running = Build(
            silo => silo.AddCasPaxos(options =>
            {
                (options.ContinuousBackup, options.ContinuousBackupKeyFile) = (PathOf("continuous"), PathOf("keys"));
                options.ContinuousBackupInterval = TimeSpan.FromSeconds(1);
                options.Timeout = TimeSpan.FromMinutes(1);
            }),
            "data");
        await Running.Services.InitializeCasPaxosAsync();
        await Task.Run(() => Running.StartAsync());
        await StoreStatesAsync();
        await StoreJournalsAsync();
        await BackUpAsync("backup", BackupMode.OneMoment);
        await BackUpAsync("listing", BackupMode.Listing);
    }

    public async ValueTask DisposeAsync()
    {
        await Running.StopAsync();
        Running.Dispose();
        Candidate.Dispose();
        _folder.Delete(recursive: true);
    }

    internal async Task BackUpAsync(string name, BackupMode mode, int? rate = null)
    {
        using var tally = new ExportTally();
        await using var file = File.Create(PathOf(name));
        var header = await Exporter.DescribeAsync(Registers, ExportKind.Backup, "", default);
        await new Backup(Registers, mode, new Pace(TimeProvider.System, rate), _ => { })
            .WriteAsync(new ExportWriter(file, tally), header, earlier: null, default);
    }

    internal Task WriteAsync<T>(string id, T state, string storage = "Default") => Running.Services
        .GetRequiredKeyedService<IGrainStorage>(storage)
        .WriteStateAsync("state", GrainId.Parse(id), new GrainState<T>(state));

    internal async Task PutAsync(string id, string json, string state = "state", string service = "s")
    {
        var key = GrainStateKey.Of("grains", service, GrainId.Parse(id), state);
        var record = new GrainStateRecord(Cleared: json is "", key.FullName, Encoding.UTF8.GetBytes(json));
        await Registers.Slots.ExecuteOrThrowAsync(key.Register, new Change.Put(record.Encode()), default);
    }

    internal async Task<LogState> AppendAsync(string id, params IEnumerable<string> events) => (await LogOf(id)
        .AppendAsync(new LogBatch([.. events.Select(json => (byte[])[1, .. Encoding.UTF8.GetBytes(json)])]))).State!;

    private Log LogOf(string id) => new LogClient(Registers).GetLog(GrainLogNames.EventsOf("s", GrainId.Parse(id)));

    private async Task StoreStatesAsync()
    {
        await WriteAsync("basket/good", new Basket { Count = 1, Note = "secret", Friend = Grain("basket/other") });
        await WriteAsync("basket/large", new Basket { Note = RandomNumberGenerator.GetHexString(2_500_000) });
        await WriteAsync("basket/newer", new BasketV2(1));
        await PutAsync("basket/cleared", "");
        await PutAsync("basket/text", """{"Count":"secret"}""");
        foreach (var key in new[] { "a", "b", "c", "d", new string('z', 2000) })
        {
            await PutAsync($"basket/{key}", """{"Count":1,"Fax":"secret"}""");
        }

        await WriteAsync("packed/good", new Basket { Count = 1 }, "packed");
        await WriteAsync("packed/wider", new WiderBasket { Count = 1, Points = 5 }, "packed");
        await WriteAsync("packed/text", new TextBasket { Count = "secret" }, "packed");
        await WriteAsync("packed/json", new Basket { Coupon = "secret" });
        await WriteAsync("upgraded/good", new Basket { Count = 1 });
        await WriteAsync("upgraded/zero", new Basket());
        await PutAsync("upgraded/fax", """{"Count":1,"Fax":"secret"}""");
        await PutAsync("trade/fax", """{"CommittedState":{"Fax":"secret"}}""");
        var box = Running.Services.GetRequiredService<GrainTypeResolver>().GetGrainType(typeof(BoxGrain<float>));
        await PutAsync($"{box}/exact", "0.123456789012");
        await PutAsync("renamed/a", "{}");
        await PutAsync("basket/a", "{}", state: "former");
        await PutAsync("basket/a", "{}", service: "other");
        await Registers.Slots.ExecuteOrThrowAsync(new("an/own/key/of/users"), new Change.Put(new byte[9]), default);
    }

    private async Task StoreJournalsAsync()
    {
        const string Good = """{"Number":1}""";
        await Grain("purse/good").SaveAsync(events: 3);
        await AppendAsync("purse/negative", Good, """{"Number":-1}""", """{"Number":-2}""");
        await AppendAsync("purse/text", """{"Number":"secret"}""");
        await AppendAsync("purse/long", """{"Number":1,"Fee":2}""");
        for (var batch = 0; batch < 20; batch++)
        {
            var padding = RandomNumberGenerator.GetHexString(20_000);
            await AppendAsync("purse/long", $$"""{"Number":1,"Padding":"{{padding}}"}""");
        }

        await AppendAsync("tariff/good", Good);
        await AppendAsync("tariff/zero", "{}");
        await AppendAsync("keyed/good", Good);
        await SnapshotAsync("purse/points", Good, new { Sum = 1, Points = 5 }, trims: true);
        await SnapshotAsync("purse/sum", Good, new { Sum = "secret" }, trims: true);
        await SnapshotAsync("purse/history", """{"$type":"Shop.Refunded, Shop"}""", new { Sum = 1 }, trims: false);
    }

    private async Task SnapshotAsync(string id, string raised, object state, bool trims)
    {
        var codec = new LastingCodec<Purse>(Running.Services.GetRequiredService<IGrainStorageSerializer>(), [], 0);
        var own = codec.Encode(new EventPosition(1, 0, 0), new Purse());
        var head = own[..^LastingCodec<Purse>.PayloadOf(own).Length];
        byte[] snapshot = [.. head.Span, .. BinaryData.FromObjectAsJson(state).ToArray()];
        await LogOf(id).SaveSnapshotAsync(await AppendAsync(id, raised), 1, snapshot, trims);
    }
}
