using System.Net;
using CasPaxos.Orleans;
using Orleans.Configuration;
using Store;

// One silo with a web front end. It changes no setting of Orleans or of a provider.
var builder = WebApplication.CreateSlimBuilder();
var settings = builder.Configuration;
builder.Logging.ClearProviders().SetMinimumLevel(LogLevel.Error).AddFilter("CasPaxos", LogLevel.Warning)
    .AddSimpleConsole(log => (log.TimestampFormat, log.SingleLine) = ("HH:mm:ss.ff ", true));
builder.Services.AddSingleton(new Site(settings.GetValue<int>("Place"))).AddSingleton<Requests>();
builder.UseOrleans(silo =>
{
    var address = IPAddress.Parse(settings["Silo:AdvertisedIPAddress"] ?? "127.0.0.1");
    silo.ConfigureEndpoints(address, settings.GetValue<int>("Silo:SiloPort"), gatewayPort: 0)
        .AddIncomingGrainCallFilter(DemandTenant)
        .UseTransactions();
    if (settings["Database"] is { } database)
    {
        silo.UseAdoNetClustering(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database))
            .AddAdoNetGrainStorageAsDefault(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database))
            .AddAdoNetGrainStorage("PubSubStore", ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database))
            .UseAdoNetReminderService(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database))
            .AddAdoNetStreams(Requests.Streams, ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database));
    }
    else
    {
        silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster")).AddCasPaxosStreams(Requests.Streams);
    }

    // The worker has the worker's classes, and no other silo has them.
    silo.Services.PostConfigure<GrainTypeOptions>(grains => grains.Classes.RemoveWhere(type =>
        type.IsAssignableTo(typeof(IKeeper))
        && type.IsAssignableTo(typeof(IWorkerGrain)) != settings.GetValue<bool>("IsWorker")));
});

var app = builder.Build();
app.Use((context, next) =>
{
    RequestContext.Set(Site.Tenant, "ada");
    return next(context);
});
app.MapGet("/health/ready", () => "ready");
app.MapPost("/run/{kind}", (Kind kind, int first, int count, int callers, long due, Requests requests) =>
    requests.RunAsync(kind, first, count, callers, DateTimeOffset.FromUnixTimeMilliseconds(due)));
app.MapPost("/missing/{kind}", (Kind kind, int[] numbers, Requests requests) =>
    requests.FindMissingAsync(kind, numbers));
app.MapPost("/rung", (Site site) => site.TakeRung());
app.MapPost("/slow/{isSlow}", (bool isSlow, Site site) => site.IsCarrierSlow = isSlow);
app.MapPost("/block/{seconds}", (int seconds) => Site.BlockThreads(TimeSpan.FromSeconds(seconds)));
await app.RunAsync(settings["Silo:HttpUrl"]);

Task DemandTenant(IIncomingGrainCallContext call)
{
    var name = call.InterfaceMethod.DeclaringType!.FullName!;
    return name.StartsWith("Orleans.", StringComparison.Ordinal) || RequestContext.Get(Site.Tenant) is not null
        ? call.Invoke()
        : throw new UnauthorizedAccessException($"The call of {name} has no tenant.");
}
