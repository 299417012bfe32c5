// The application that has stored the sample of its release. It must find all of that with today's packages.
// Arguments: "write" or "read", a node's data directory, and three free ports.
#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Globalization;
using System.Net;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Registers;
using Orleans.Configuration;
using Orleans.Streams;
using Shop;

var writes = args[0] == "write";
var ports = Array.ConvertAll(args[2..], port => int.Parse(port, CultureInfo.InvariantCulture));
var inbox = new Inbox(IsOpen: !writes);
using var host = new HostBuilder().UseOrleans(silo => silo
    .ConfigureServices(services => services.AddSingleton(inbox))
    .Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = "shop")
    .ConfigureEndpoints(IPAddress.Loopback, ports[0], ports[1])
    .UseCasPaxosCluster(options =>
    {
        options.Nodes.Add(options.Node = $"http://127.0.0.1:{ports[2]}");
        options.ClusterSecrets.Add(new string('s', 64));
        (options.DataDirectory, options.AllowAnyFileSystem) = (args[1], true);
    })
    .AddCasPaxosStreams("events")
    .AddCasPaxosLogConsistencyProviderAsDefault()
    .UseCasPaxosDurableJobs()
    .Configure<DurableJobsOptions>(options => options.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1)))
    .Build();
await (writes ? host.Services.InitializeCasPaxosAsync() : Task.CompletedTask);
await host.StartAsync();

var client = host.Services.GetRequiredService<IClusterClient>();
var (account, shelf, clerk) =
    (client.GetGrain<IAccount>("ada"), client.GetGrain<IShelf>("ada"), client.GetGrain<IClerk>("ada"));
await using var logs = new LogClient(host.Services.GetRequiredService<IRegisterClient>());
var stock = new ReplicatedStateMachine<int, int>(logs.GetLog("stock"), () => 0, (count, by) => count + by);
var orders = client.GetStreamProvider("events").GetStream<string>("orders", "ada");
if (writes)
{
    for (var amount = 1; amount <= 150; amount++)
    {
        await account.AddAsync(amount);
        await stock.ExecuteAsync(2);
    }

    await shelf.PutAsync("apples");
    await clerk.WriteAsync(new string('x', 2_000_000));
    await orders.OnNextAsync("first");
    await orders.OnNextAsync("second");
}
else
{
    await orders.OnNextAsync("third");
    while (!inbox.Items.Contains("third") || !inbox.Items.Contains("job"))
    {
        await Task.Delay(100);
    }

    Console.WriteLine($"account {await account.AddAsync(1)}, stock {await stock.ExecuteAsync(1)}");
    Console.WriteLine($"shelf {await shelf.PutAsync("pears")}, text {await clerk.MeasureAsync()}");
    Console.WriteLine(string.Join(' ', inbox.Items.Distinct().Where(item => item != "job")));
}

await host.StopAsync();
