// The application that has stored the sample of its release. It must find all of that with today's packages.
// Arguments: "write" or "read", a folder for the node and its backup, and three free ports.
#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Globalization;
using System.Net;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Orleans.Configuration;
using Orleans.Streams;
using Shop;

var writes = args[0] == "write";
var ports = Array.ConvertAll(args[2..], port => int.Parse(port, CultureInfo.InvariantCulture));
var (backup, keyFile) = (Path.Combine(args[1], "backup"), Path.Combine(args[1], "key.txt"));
var inbox = new Inbox(IsOpen: !writes);
if (writes)
{
    Directory.CreateDirectory(backup);
    File.WriteAllText(keyFile, "This-key-protects-only-a-sample-of-the-tests\n");
    using var first = Build(queues: 2);
    await first.Services.InitializeCasPaxosAsync();
    await first.StartAsync();
    await OrdersOf(first).OnNextAsync("first");
    await first.StopAsync();
}

using var host = Build(queues: 4);
await host.StartAsync();
var client = host.Services.GetRequiredService<IClusterClient>();
var (account, shelf, clerk) =
    (client.GetGrain<IAccount>("ada"), client.GetGrain<IShelf>("ada"), client.GetGrain<IClerk>("ada"));
var (basket, small, ledger) =
    (client.GetGrain<IBasket>("ada"), client.GetGrain<IBasket>("bob"), client.GetGrain<ILedger>("ada"));
var forgotten = client.GetGrain<IAccount>("eve");
var streams = host.Services.GetRequiredKeyedService<StreamAdmin>("events");
await using var logs = new LogClient(host.Services.GetRequiredService<IRegisterClient>());
var stock = new ReplicatedStateMachine<int, int>(logs.GetLog("stock"), () => 0, (count, by) => count + by);
await (writes ? WriteAsync() : ReadAsync());
await host.StopAsync();

async Task WriteAsync()
{
    for (var amount = 1; amount <= 150; amount++)
    {
        await account.AddAsync(amount);
        await stock.ExecuteAsync(2);
        await ledger.AddAsync(40);
    }

    await shelf.PutAsync("apples");
    await clerk.WriteAsync(new string('x', 2_000_000));
    await basket.AddAsync(500);
    await small.AddAsync(2);
    await forgotten.AddAsync(7);
    await host.Services.GetRequiredService<IGrainForgetter>().ForgetAsync(forgotten.GetGrainId());
    await UntilAsync(ledger.IsTrimmedAsync);
    await UntilAsync(async () => (await streams.GetQueuesAsync()).Count == 4);
    await OrdersOf(host).OnNextAsync("second");
    await UntilAsync(async () => await streams.ListStuckConsumersAsync().AnyAsync());
    var files = CountBackups();
    await UntilAsync(() => Task.FromResult(CountBackups() > files + 2));
}

async Task ReadAsync()
{
    await OrdersOf(host).OnNextAsync("third");
    await UntilAsync(() => Task.FromResult(inbox.Items.Contains("third") && inbox.Items.Contains("job")));
    var carts = await host.Services.GetRequiredService<IGrainStateLister>()
        .ListAsync<Cart>(new GrainStateQuery(typeof(IBasket), "cart")).ToListAsync();
    var cards = carts.Sum(cart => cart.State.Lines.Count(line => line is Gift { Card: "For you" }));

    Console.WriteLine($"account {await account.AddAsync(1)}, stock {await stock.ExecuteAsync(1)}");
    Console.WriteLine($"shelf {await shelf.PutAsync("pears")}, text {await clerk.MeasureAsync()}");
    Console.WriteLine(string.Join(' ', inbox.Items.Distinct().Where(item => item != "job")));
    Console.WriteLine($"baskets {await basket.AddAsync(1)} and {await small.AddAsync(1)}, cards {cards}");
    Console.WriteLine($"trimmed {await ledger.IsTrimmedAsync()}, ledger {await ledger.AddAsync(1)}");
    Console.WriteLine($"forgotten {await forgotten.AddAsync(0)}, queues {(await streams.GetQueuesAsync()).Count}");
    Console.WriteLine($"expiring {carts.Count(cart => cart.ExpiresAt is not null)}");
}

int CountBackups() => Directory.GetFiles(backup, "*.enc", SearchOption.AllDirectories).Length;

IHost Build(int queues) => new HostBuilder().UseOrleans(silo => silo
    .ConfigureServices(services => services.AddSingleton(inbox))
    .Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = "shop")
    .ConfigureEndpoints(IPAddress.Loopback, ports[0], ports[1])
    .UseCasPaxosCluster(options =>
    {
        options.Nodes.Add(options.Node = $"http://127.0.0.1:{ports[2]}");
        options.ClusterSecrets.Add(new string('s', 64));
        (options.DataDirectory, options.AllowAnyFileSystem, options.Zone) = (Path.Combine(args[1], "node"), true, "a");
    })
    .Configure<CasPaxosOptions>(options =>
    {
        (options.ContinuousBackup, options.ContinuousBackupKeyFile) = (backup, keyFile);
        options.ContinuousBackupInterval = TimeSpan.FromSeconds(3);
    })
    .AddCasPaxosGrainStorageAsDefault(options =>
    {
        options.BinaryGrainTypes.Add(nameof(Basket));
        options.ExpiryRules.Add(new() { GrainType = nameof(Basket), ExpireAfter = TimeSpan.FromDays(9000) });
    })
    .AddCasPaxosStreams("events", options => options.Queues = queues)
    .AddCasPaxosLogConsistencyProviderAsDefault()
    .AddCasPaxosLogConsistencyProvider("trimmed", options => options.KeepEvents = 100)
    .UseCasPaxosDurableJobs()
    .Configure<DurableJobsOptions>(options => options.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1)))
    .Build();

static IAsyncStream<string> OrdersOf(IHost host) =>
    host.Services.GetRequiredService<IClusterClient>().GetStreamProvider("events").GetStream<string>("orders", "ada");

static async Task UntilAsync(Func<Task<bool>> holds)
{
    using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
    while (!await holds())
    {
        await Task.Delay(100, patience.Token);
    }
}
