using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace CasPaxos.Silo;

/// <summary>
/// Serves the metrics of the registers and of Orleans to Prometheus. Every known caller may read them.
/// </summary>
internal static class PrometheusExport
{
    private const string Path = "/metrics";

    public static void Map(WebApplication application, SiloHostOptions options, HttpAccess access)
    {
        var metrics = OtlpExport.AddMeters(Sdk.CreateMeterProviderBuilder(), options).AddPrometheusExporter().Build();
        application.Lifetime.ApplicationStopped.Register(metrics.Dispose);
        application.MapPrometheusScrapingEndpoint(
            Path,
            metrics,
            scrape => scrape.Use((context, next) => access.AdmitAsync(context, Path, () => next(context))),
            optionsName: null);
    }
}
