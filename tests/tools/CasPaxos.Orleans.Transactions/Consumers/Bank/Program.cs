using System.Net;
using CasPaxos.Orleans.Storage;
using Orleans.Configuration;
using Orleans.Transactions;

// One silo. It changes none of Orleans' timeouts.
var builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
var settings = builder.Configuration;
builder.Logging.AddSimpleConsole(log => log.TimestampFormat = "HH:mm:ss.ff ")
    .SetMinimumLevel(LogLevel.Error).AddFilter("CasPaxos", LogLevel.Warning);
builder.Services.AddSingleton<IClock>(new SkewedClock(settings["SkewFile"]!));
builder.UseOrleans(silo =>
{
    silo.Configure<ClusterOptions>(ids => (ids.ServiceId, ids.ClusterId) = ("bank", settings["ClusterId"]!))
        .ConfigureEndpoints(IPAddress.Loopback, settings.GetValue<int>("SiloPort"), settings.GetValue<int>("Gateway"));
    if (settings["Database"] is { } database)
    {
        silo.UseAdoNetClustering(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database))
            .AddAdoNetGrainStorageAsDefault(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database));
    }
    else
    {
        silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"))
            .Services.Configure<CasPaxosGrainStorageOptions>("Default", settings.GetSection("Storage"));
    }

    silo.UseTransactions();
});
using var host = builder.Build();
await host.StartAsync();
await File.WriteAllTextAsync(settings["ReadyFile"]!, "");
await host.WaitForShutdownAsync();

/// <summary>The clock of transactions' timestamps. It is wrong by the seconds in a file.</summary>
internal sealed class SkewedClock : IClock
{
    private readonly Timer _reader;
    private volatile int _seconds;

    public SkewedClock(string file) => _reader = new(
        _ => _seconds = File.Exists(file) && int.TryParse(File.ReadAllText(file), out var found) ? found : 0,
        state: null,
        dueTime: 0,
        period: 500);

    public DateTime UtcNow() => DateTime.UtcNow.AddSeconds(_seconds);
}
