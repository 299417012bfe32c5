using System.Diagnostics;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>Prometheus' own tool evaluates the alert rules. <see cref="TelemetryTests"/> checks their names.</summary>
public sealed class AlertTests
{
    private const string Promtool = "/usr/bin/promtool";

    [Theory]
    [InlineData("check", "prometheus-alerts.yaml")]
    [InlineData("test", "prometheus-alerts.test.yaml")]
    [Trait("Category", "Slow")]
    public async Task The_alerts_are_valid_and_fire_only_when_they_should(string command, string file)
    {
        var isOptional = Environment.GetEnvironmentVariable("CI") is null;
        Assert.SkipWhen(!File.Exists(Promtool) && isOptional, "apt-get install prometheus");

        var tool = await Process.RunAndCaptureTextAsync(Promtool, [command, "rules", Checkout.PathOf("deploy", file)]);

        Assert.True(tool.ExitStatus.ExitCode == 0, tool.StandardOutput + tool.StandardError);
    }
}
