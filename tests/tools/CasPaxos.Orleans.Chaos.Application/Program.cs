using System.Net;
using CasPaxos.Orleans.Chaos.Application;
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
    silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"))
        .Configure<ClusterOptions>(ids => (ids.ServiceId, ids.ClusterId) = ("events", settings["Silo:ClusterId"]!))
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
