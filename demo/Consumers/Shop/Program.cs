using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Shop;

var builder = WebApplication.CreateBuilder(args);
if (builder.Configuration.GetValue<bool>("OnlyClient"))
{
    builder.UseOrleansClient(client => client.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster")));
}
else
{
    builder.UseOrleans(silo => silo.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster")));
}

builder.Services.Configure<ReminderOptions>(options => options.MinimumReminderPeriod = BasketGrain.Period);
builder.Services.AddHealthChecks().AddCasPaxos();

var app = builder.Build();
app.MapHealthChecks("/health/ready", new HealthCheckOptions { Predicate = check => check.Tags.Contains("ready") });
app.MapGet("/baskets/{id}", (IGrainFactory grains, long id) => grains.GetGrain<IBasketGrain>(id).ReadAsync());
app.MapPut("/baskets/{id}/items/{item}", (IGrainFactory grains, long id, string item) =>
    grains.GetGrain<IBasketGrain>(id).AddAsync(item));
app.MapPut("/baskets/{id}/wish/{wish}", (IGrainFactory grains, long id, string wish) =>
    grains.GetGrain<IBasketGrain>(id).WishAsync(wish));
app.MapGet("/tills/{id}", (IGrainFactory grains, string id) => grains.GetGrain<ITillGrain>(id).CountAsync());
app.MapPost("/tills/{id}", (IGrainFactory grains, string id) => grains.GetGrain<ITillGrain>(id).SellAsync());
await app.RunAsync();
