using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace CasPaxos.Silo;

/// <summary>Exports the metrics and traces of the registers and of Orleans by OTLP while the process runs.</summary>
internal sealed class OtlpExport(SiloHostOptions options) : IHostedService, IDisposable
{
    /// <summary>The meter and the activity source of the registers.</summary>
    private const string Registers = "CasPaxos";

    /// <summary>The meter of Orleans, and the prefix of its activity sources.</summary>
    private const string Orleans = "Microsoft.Orleans";

    private MeterProvider? _metrics;
    private TracerProvider? _traces;

    public static MeterProviderBuilder AddMeters(MeterProviderBuilder metrics, SiloHostOptions host) =>
        metrics.SetResourceBuilder(ResourceOf(host)).AddMeter(Registers, Orleans);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _metrics = AddMeters(Sdk.CreateMeterProviderBuilder(), options).AddOtlpExporter(Configure).Build();
        _traces = Sdk.CreateTracerProviderBuilder()
            .SetResourceBuilder(ResourceOf(options))
            .AddSource(Registers, Orleans, $"{Orleans}.*")
            .AddOtlpExporter(Configure)
            .Build();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Exports what is still buffered.</summary>
    public void Dispose()
    {
        _traces?.Dispose();
        _metrics?.Dispose();
    }

    private static ResourceBuilder ResourceOf(SiloHostOptions host) => ResourceBuilder.CreateDefault().AddService(
        host.ServiceId, serviceVersion: CasPaxos.Registers.Versions.Software, serviceInstanceId: host.EffectiveName);

    private void Configure(OtlpExporterOptions exporter)
    {
        exporter.Endpoint = new Uri(options.OtlpEndpoint!);
        exporter.Protocol = OtlpExportProtocol.Grpc;
        exporter.TimeoutMilliseconds = 2000; // A collector that does not answer must not delay the end of the silo.
    }
}
