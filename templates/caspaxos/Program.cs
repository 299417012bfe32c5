using CasPaxos.Orleans;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Shop;

var builder = WebApplication.CreateBuilder(args);
var cluster = builder.Configuration.GetSection("CasPaxos:Cluster");
#if (databases)
await using var databases =
    builder.Environment.IsDevelopment() && !cluster.Exists() ? await LocalDatabases.StartAsync(builder) : null;
#endif
builder.UseOrleans(silo =>
{
#if (databases)
    if (databases is not null)
    {
        databases.AddTo(
            silo,
#else
    if (builder.Environment.IsDevelopment() && !cluster.Exists())
    {
        silo.UseCasPaxosLocalhostCluster(
            Path.Combine(builder.Environment.ContentRootPath, "data"),
#endif
            builder.Configuration.GetValue("Orleans:Endpoints:SiloPort", 11111),
            builder.Configuration.GetValue("Orleans:Endpoints:GatewayPort", 30000));
    }
    else
    {
        silo.UseCasPaxosCluster(cluster);
        SiloTls.AddTo(silo, builder.Configuration.GetSection("Silo:Tls"));

        // HTTP then answers health checks while the silo waits for the others.
        silo.Configure<HostOptions>(host => host.ServicesStartConcurrently = true);
    }

    BasketView.AddTo(silo);
});
builder.Services.AddHealthChecks().AddCasPaxos().AddCasPaxosMayStop();

var app = builder.Build();
#if (databases)
if (databases is not null)
{
    await databases.InitializeOnceAsync(app.Services);
}

#endif
foreach (var tag in (string[])["live", "ready", "may-stop"])
{
    app.MapHealthChecks($"/health/{tag}", new HealthCheckOptions { Predicate = check => check.Tags.Contains(tag) });
}

app.MapCasPaxosConsole();
app.MapGet("/", () => Results.Redirect("/console"));
app.MapGet("/baskets/{id}", (IGrainFactory grains, string id) => grains.GetGrain<IBasketGrain>(id).ListAsync());
app.MapPost("/baskets/{id}/{item}", (IGrainFactory grains, string id, string item) =>
    grains.GetGrain<IBasketGrain>(id).AddAsync(item));
app.MapGet("/items", async (IGrainView<BasketView> view, CancellationToken cancellationToken) =>
{
    await view.CatchUpAsync(cancellationToken); // Only if callers must read their own writes.
    await using var rows = await view.OpenAsync(cancellationToken);
    return await rows.CountItemsAsync(cancellationToken);
});
app.Run(builder.Configuration["Silo:HttpUrl"]); // The Helm chart sets it.
