using Microsoft.Extensions.Configuration;

// Starts three nodes and a client, adds one visit through the client, prints what it has seen, and stops.
var builder = DistributedApplication.CreateBuilder(
    new DistributedApplicationOptions { Args = args, DisableDashboard = true });
var shop = builder.AddCasPaxosCluster<Projects.Shop>("shop", options =>
{
    builder.Configuration.GetSection("Shop").Bind(options);
    foreach (var database in builder.Configuration.GetSection("ConnectionStrings").GetChildren())
    {
        options.Databases.Add(builder.AddConnectionString(database.Key));
    }
});
var web = builder.AddProject<Projects.Shop>("web", launchProfileName: null)
    .WithArgs("--client=true").WithHttpEndpoint().WithHttpHealthCheck("/health").WithReference(shop);

await using var app = builder.Build();
using var giveUp = new CancellationTokenSource();
var starting = app.StartAsync(giveUp.Token); // It waits for the client, which waits for healthy nodes.
var resources = app.ResourceNotifications;
var state = await resources.WaitForResourceAsync(
    "shop", [KnownResourceStates.Running, KnownResourceStates.FailedToStart]);
Console.WriteLine($"cluster: {state}");
if (state == KnownResourceStates.Running)
{
    await starting;
    await resources.WaitForResourceHealthyAsync("web");
    using var http = new HttpClient();
    using var visit = await http.PostAsync($"{web.GetEndpoint("http").Url}/visits", null);
    Console.WriteLine($"visits: {await visit.Content.ReadAsStringAsync()}");

    var node = await resources.WaitForResourceHealthyAsync("shop-2");
    using var console = await http.GetAsync(
        node.Snapshot.Urls.Single(url => url.DisplayProperties.DisplayName == "Console").Url);
    Console.WriteLine($"console: {console.StatusCode}");
}

await giveUp.CancelAsync();
await starting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
await app.StopAsync();
