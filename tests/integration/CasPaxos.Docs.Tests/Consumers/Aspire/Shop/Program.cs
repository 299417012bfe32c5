using Shop;

// A silo, or with --client=true its client. Neither knows about Aspire.
var builder = WebApplication.CreateBuilder(args);
var cluster = builder.Configuration.GetSection("CasPaxos:Cluster");
var isClient = builder.Configuration.GetValue<bool>("client");
if (isClient)
{
    builder.UseOrleansClient(client => client.UseCasPaxosCluster(cluster));
}
else
{
    builder.UseOrleans(silo => silo.UseCasPaxosCluster(cluster));
}

builder.Services.AddHealthChecks().AddCasPaxos();

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapPost("/visits", (IGrainFactory grains) => grains.GetGrain<IVisitsGrain>("all").AddAsync());
if (!isClient)
{
    app.MapCasPaxosConsole();
}

app.Run();
