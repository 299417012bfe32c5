using System.Net;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

// One silo. Its settings come from the environment, and its work from the campaign's HTTP requests.
var builder = WebApplication.CreateSlimBuilder();
var settings = builder.Configuration;
var features = settings["Workloads"]!.Split(' ').ToDictionary(static name => name, Features.Create);
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddSimpleConsole(log => log.TimestampFormat = "HH:mm:ss ");
builder.Services.AddSingleton(_ => new Reporter(new Uri(settings["Reporter"]!)));
builder.UseOrleans(silo =>
{
    if (settings["Database"] is { } database) // A control on Orleans' own providers.
    {
        silo.UseAdoNetClustering(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database))
            .AddAdoNetGrainStorageAsDefault(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database));
    }
    else
    {
        silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"))
            .Services.Configure<CasPaxosGrainStorageOptions>("Default", settings.GetSection("Storage"));
    }

    silo.Configure<ClusterOptions>(settings.GetSection("Silo"))
        .ConfigureEndpoints(
            IPAddress.Parse(settings["Silo:AdvertisedIPAddress"] ?? "127.0.0.1"),
            settings.GetValue<int>("Silo:SiloPort"),
            settings.GetValue<int>("Silo:GatewayPort"));
    if (!settings.GetValue<bool>("Silo:KeepsTimeouts") && !Defaults.AreKept)
    {
        Timeouts.Shorten(silo, settings.GetValue<bool>("Silo:IsCrowded"));
    }

    features.Values.ToList().ForEach(feature => feature.Configure(silo));
});
var app = builder.Build();
app.MapGet("/health/ready", static () => "ready");
app.MapPost("/starve", Starvation.Begin);
app.MapPost("/{name}", async (string name, HttpRequest request) =>
{
    using var body = new StreamReader(request.Body);
    try
    {
        return Results.Text(await features[name].AnswerAsync(app.Services, (await body.ReadToEndAsync()).Split(' ')));
    }
    catch (Exception failure)
    {
        return Results.Text(
            $"{failure.GetType().Name}: {failure.Message}", statusCode: StatusCodes.Status503ServiceUnavailable);
    }
});
await app.RunAsync(settings["Silo:HttpUrl"]);
