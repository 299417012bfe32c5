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

    silo.AddCasPaxosLogConsistencyProviderAsDefault();
    silo.AddCasPaxosStreams(StatementGrain.Bookings, options => options.Queues = 2);
    silo.AddCasPaxosView<BankDb>("bank", version: 1, map => map.Events<IAccountGrain, Booking, BookingRow>(
        (account, number, booking) => [new(account.Key.ToString(), number, booking.Amount)]));

    if (databases.Length == 0)
    {
        // The silos store the state themselves. This line is all that they need for it.
        silo.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"));
        return;
    }

    // With Orleans' ADO.NET providers, these lines would be similar, but with one database instead of three.
    silo.UseCasPaxosClustering(options => databases.ToList().ForEach(options.ConnectionStrings.Add));
    silo.AddCasPaxos(options => databases.ToList().ForEach(one => options.Slots.Add(new() { ConnectionString = one })));
    silo.AddCasPaxosGrainStorageAsDefault();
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
app.MapPut("/accounts/{owner}/deposits/{id:guid}", (IGrainFactory grains, string owner, Guid id, long amount) =>
    grains.GetGrain<IAccountGrain>(owner).DepositAsync(id, amount));

app.MapPut("/transfers/{id:guid}", (IGrainFactory grains, Guid id, string from, string to, long amount) =>
    grains.GetGrain<ITransferGrain>(id).RunAsync(from, to, amount));

await app.RunAsync();

int Port(string name) => int.Parse(
    builder.Configuration[name] ?? throw new InvalidOperationException($"{name} is not set."),
    CultureInfo.InvariantCulture);
