using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The program of a silo in the campaign <c>events</c>. Its settings come from the environment.</summary>
internal static class EventSilo
{
    public const string Command = "event-silo";

    public static IReadOnlyList<IWorkload> CreateWorkloads() =>
    [
        .. typeof(IWorkload).Assembly.GetTypes()
            .Where(static type => type.IsClass && type.IsAssignableTo(typeof(IWorkload)))
            .Select(static type => (IWorkload)Activator.CreateInstance(type)!)
            .OrderBy(static workload => workload.Name, StringComparer.Ordinal),
    ];

    public static Task RunAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        var settings = builder.Configuration;
        var workloads = CreateWorkloads().Where(one => settings["Workloads"]!.Split(' ').Contains(one.Name)).ToList();
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddSimpleConsole(log => log.TimestampFormat = "HH:mm:ss ");
        builder.Services.AddSingleton(_ => new Witness(new Uri(settings["Witness"]!)));
        builder.UseOrleans(silo =>
        {
            silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"))
                .ConfigureEndpoints(
                    IPAddress.Parse(settings["Silo:AdvertisedIPAddress"] ?? "127.0.0.1"),
                    settings.GetValue<int>("Silo:SiloPort"),
                    gatewayPort: 0)
                .Configure<ClusterMembershipOptions>(members => members.ProbeTimeout = TimeSpan.FromSeconds(2))
                .Configure<SiloMessagingOptions>(messaging => messaging.ResponseTimeout = TimeSpan.FromSeconds(10));
            workloads.ForEach(workload => workload.Configure(silo));
        });
        var app = builder.Build();
        app.MapGet("/health/ready", static () => "ready");
        app.MapPost("/{name}", async (string name, HttpRequest request) =>
        {
            using var body = new StreamReader(request.Body);
            try
            {
                var workload = workloads.Single(one => one.Name == name);
                return Results.Text(await workload.AnswerAsync(app.Services, await body.ReadToEndAsync()));
            }
            catch (Exception failure)
            {
                return Results.Text(failure.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
            }
        });
        return app.RunAsync(settings["Silo:HttpUrl"]);
    }
}

/// <summary>Lets grains tell the campaign what they see. No fault of the silos can lose or reorder that.</summary>
public sealed class Witness(Uri campaign) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = campaign };

    public async Task TellAsync(string workload, string text)
    {
        using var content = new StringContent(text);
        using var answer = await _http.PostAsync(new Uri(workload, UriKind.Relative), content);
        answer.EnsureSuccessStatusCode();
    }

    public void Dispose() => _http.Dispose();
}
