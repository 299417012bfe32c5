using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The campaign's side of <see cref="Application.Reporter"/>.</summary>
internal static class ReportServer
{
    /// <param name="observe">Gets the name of a workload and a grain's text, and returns the answer.</param>
    public static WebApplication Create(string url, Func<string, string, string> observe)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        var app = builder.Build();
        app.Urls.Add(url);
        app.MapPost("/{name}", async (string name, HttpRequest request) =>
        {
            using var body = new StreamReader(request.Body);
            return observe(name, await body.ReadToEndAsync());
        });
        return app;
    }

    /// <summary>The usual lifetime would take Ctrl+C and SIGTERM for itself, and the campaign would go on.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
