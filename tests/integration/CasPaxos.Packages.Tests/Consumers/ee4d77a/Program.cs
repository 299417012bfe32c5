// The application that has stored the sample of its release. It must find all of that with today's packages.
// Arguments: "write" or "read", a folder for the node and its backups, and three free ports.
#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Globalization;
using System.Net;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.EntityFrameworkCore;
using Orleans.Configuration;
using Orleans.Storage;
using Orleans.Streams;
using Shop;

var writes = args[0] == "write";
var ports = Array.ConvertAll(args[2..], port => int.Parse(port, CultureInfo.InvariantCulture));
var (backup, keyFile) = (Path.Combine(args[1], "backup"), Path.Combine(args[1], "key.txt"));
var (scheduled, undoFile) = (Path.Combine(args[1], "scheduled"), Path.Combine(args[1], "undo.jsonl"));
var inbox = new Inbox(IsOpen: !writes);
var mapped = 0;
CultureInfo.DefaultThreadCurrentCulture = CultureInfo.InvariantCulture;
if (writes)
{
    Directory.CreateDirectory(backup);
    Directory.CreateDirectory(scheduled);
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
var order = client.GetGrain<IOrder>("ada");
var (oldOrder, oldInvoice) = (client.GetGrain<IOrder>("bob"), client.GetGrain<IInvoice>("bob"));
var invoice = client.GetGrain<IInvoice>("ada");
var admin = host.Services.GetRequiredService<CasPaxosAdmin>();
var storage = host.Services.GetRequiredKeyedService<IGrainStorage>("Default");
var view = host.Services.GetRequiredService<IGrainView<ShopDb>>();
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
    await WriteOrdersAsync();
    await UntilAsync(ledger.IsTrimmedAsync);
    await UntilAsync(async () => (await streams.GetQueuesAsync()).Count == 4);
    await OrdersOf(host).OnNextAsync("second");
    await UntilAsync(async () => await streams.ListStuckConsumersAsync().AnyAsync());
    var files = CountBackups();
    await UntilAsync(() => Task.FromResult(CountBackups() > files + 2));
    await UntilAsync(() => Task.FromResult(Directory.GetFiles(scheduled, "*.jsonl.gz").Length > 0));
    await view.CatchUpAsync();
}

async Task WriteOrdersAsync()
{
    await order.AddAsync(12);
    await invoice.AddAsync(30);
    await storage.WriteStateAsync("price", oldOrder.GetGrainId(), new GrainState<Price>(new() { Cents = 150 }));
    await storage.WriteStateAsync("price", oldInvoice.GetGrainId(), new GrainState<Price>(new() { Cents = 250 }));
    await storage.WriteStateAsync("contact", invoice.GetGrainId(), new GrainState<NewerContact>(
        new() { Name = "", Channel = Channel.Phone, Tags = ["vip", "new"] }));
    await AddToNameAsync("Ada");

    var before = await admin.BackupAsync(Path.Combine(args[1], "before.jsonl.gz"));
    await order.AddAsync(100);
    await admin.UndoAsync(new(before.Path), new() { Grain = order.GetGrainId(), SaveTo = undoFile });
    File.Delete(before.Path);
}

// This class lacks two members of the stored state, and its write must keep them.
async Task AddToNameAsync(string text)
{
    var contact = new GrainState<Contact>(new());
    await storage.ReadStateAsync("contact", invoice.GetGrainId(), contact);
    contact.State!.Name += text;
    await storage.WriteStateAsync("contact", invoice.GetGrainId(), contact);
}

async Task ReadOrdersAsync()
{
    Console.WriteLine($"orders {await order.GetAsync():0} and {await oldOrder.GetAsync():0.0}, " +
        $"invoices {await invoice.AddAsync(1):0} and {await oldInvoice.AddAsync(1):0.0}");
    await AddToNameAsync(" Lovelace");
    var newer = new GrainState<NewerContact>(new());
    await storage.ReadStateAsync("contact", invoice.GetGrainId(), newer);
    Console.WriteLine($"contact {newer.State!.Name}, {newer.State.Channel}, {string.Join('+', newer.State.Tags)}");
    var back = await admin.UndoAsync(new(undoFile), new() { Grain = order.GetGrainId(), SaveTo = args[1] });
    Console.WriteLine($"undo taken back {await order.GetAsync():0}, problems {back.Problems.Count}");
}

// A view that is built again would have the same rows, but would call the mappings.
async Task ReadViewAsync()
{
    await using var db = await view.OpenAsync();
    Console.WriteLine(
        $"view {await db.Orders.CountAsync()} orders of {await db.Orders.SumAsync(row => row.Cents)}, " +
        $"{await db.Deposits.CountAsync()} deposits of {await db.Deposits.SumAsync(row => row.Amount)}, " +
        $"mapped again {mapped}");
}

async Task ReadAsync()
{
    await ReadViewAsync();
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
    await ReadOrdersAsync();
}

T[] Map<T>(T row)
{
    Interlocked.Increment(ref mapped);
    return [row];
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
        options.BackupDirectory = scheduled;
    })
    .AddCasPaxosGrainStorageAsDefault(options =>
    {
        options.BinaryGrainTypes.Add(nameof(Basket));
        options.BinaryGrainTypes.Add(nameof(Invoice));
        options.ExpiryRules.Add(new() { GrainType = nameof(Basket), ExpireAfter = TimeSpan.FromDays(9000) });
    })
    .AddCasPaxosStateUpgrade<Price, PriceV2>(old => new() { Amount = old.Cents / 100m })
    .AddCasPaxosView<ShopDb>("shop", version: 1, map => map
        .State<IOrder, PriceV2, OrderRow>(
            "price", (id, price) => Map(new OrderRow($"{id.Key}", (long)(price.Amount * 100))))
        .Events<IAccount, Deposit, DepositRow>(
            (id, number, deposit) => Map(new DepositRow($"{id.Key} {number}", deposit.Amount))))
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
