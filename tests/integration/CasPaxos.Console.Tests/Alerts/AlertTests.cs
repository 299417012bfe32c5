using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests.Alerts;

/// <summary>Prometheus' own tool evaluates the alert rules. <see cref="TelemetryTests"/> checks their names.</summary>
public sealed class AlertTests
{
    [Theory]
    [InlineData("check", "prometheus-alerts.yaml")]
    [InlineData("test", "prometheus-alerts.test.yaml")]
    [Trait("Category", "Slow")]
    public async Task The_alerts_are_valid_and_fire_only_when_they_should(string command, string file)
    {
        var (exitCode, output) = await AlertRules.RunToolAsync(command, Checkout.PathOf("deploy", file));

        Assert.True(exitCode == 0, output);
    }

    [Fact]
    public void A_test_causes_the_condition_of_each_alert()
    {
        var folder = Checkout.PathOf("tests", "integration", "CasPaxos.Console.Tests", "Alerts");
        var tests = string.Concat(Directory.GetFiles(folder, "*?AlertTests.cs").Select(File.ReadAllText));

        var untested = Regex.Matches(File.ReadAllText(AlertRules.RuleFile), @"alert: CasPaxos(\w+)")
            .Select(static alert => alert.Groups[1].Value).Where(name => !tests.Contains($"\"{name}\""));

        Assert.Empty(untested);
    }
}
