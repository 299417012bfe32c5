using System.Globalization;
using Bank;
using Orleans.Configuration;

var builder = WebApplication.CreateBuilder(args);
var databases = builder.Configuration.GetSection("Databases").Get<string[]>() ?? [];

builder.Host.UseOrleans(silo =>
{
    silo.Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = "bank");
    silo.ConfigureEndpoints(
        "localhost", Port("SiloPort"), Port("GatewayPort"), System.Net.Sockets.AddressFamily.InterNetwork);

    silo.AddCasPaxosLogConsistencyProviderAsDefault(options => options.SnapshotVersion = 1);
    silo.AddCasPaxosStreams(StatementGrain.Bookings, options => options.Queues = 2);
    silo.AddCasPaxosView<BankDb>("bank", version: 1, map => map.Events<IAccountGrain, Booking, BookingRow>(
        (account, number, booking) => booking.IsRefused ? [] : [new(account.Key.ToString(), number, booking.Amount)]));
    silo.AddCasPaxosStateUpgrade<TransferV1, Transfer>(old => old.Upgrade());
    silo.AddCasPaxosStateUpgrade<StatementV1, Statement>(old => old.Upgrade());

    // The replicas are these databases, or else the nodes in the section CasPaxos:Cluster.
    silo.UseCasPaxosCluster(cluster => Array.ForEach(databases, cluster.Databases.Add));
});

var app = builder.Build();

app.MapGet("/", SearchPage.ShowAsync);

app.MapGet("/accounts/{owner}", (IGrainFactory grains, string owner) =>
    grains.GetGrain<IAccountGrain>(owner).BalanceAsync());

app.MapGet("/accounts/{owner}/history", (IGrainFactory grains, string owner) =>
    grains.GetGrain<IAccountGrain>(owner).HistoryAsync());

app.MapGet("/accounts/{owner}/statement", (IGrainFactory grains, string owner) =>
    grains.GetGrain<IStatementGrain>(owner).SumAsync());

// A client can repeat a deposit or a transfer with the same id. The bank books it only once.
app.MapPut(
    "/accounts/{owner}/deposits/{id:guid}",
    (IGrainFactory grains, string owner, Guid id, long amount, CancellationToken aborted) =>
        Transfers.RunAsync(grains.GetGrain<ITransferGrain>(id), new(From: null, owner, amount), aborted));

app.MapPut(
    "/transfers/{id:guid}",
    (IGrainFactory grains, Guid id, string from, string to, long amount, CancellationToken aborted) =>
        Transfers.RunAsync(grains.GetGrain<ITransferGrain>(id), new(from, to, amount), aborted));

app.MapGet("/transfers/{id:guid}", async (IGrainFactory grains, Guid id) =>
    $"{await grains.GetGrain<ITransferGrain>(id).StageAsync()}");

await app.RunAsync();

int Port(string name) => int.Parse(
    builder.Configuration[name] ?? throw new InvalidOperationException($"{name} is not set."),
    CultureInfo.InvariantCulture);
