using System.Text.RegularExpressions;

namespace CasPaxos.Tidy.Tests;

/// <summary>A meter or a listener for the whole process mixes the measurements of its hosts.</summary>
public sealed class MeterTests
{
    [Fact]
    public void The_product_gets_its_meters_only_from_HostEnvironment() => Assert.Equal(
        ["src/CasPaxos.Registers/HostEnvironment.cs", "src/CasPaxos.Registers/HostMeter.cs"],
        FilesWith(@"new Meter\b|\bMeter\?? \w+( \{.*\})? =\s+new\b", "src", "silo", "client"));

    /// <summary>
    /// The applications of the transcript and of the soak test have processes of their own. HostMeterTests listens only
    /// to meters that it has made, and PoolNameTests to Npgsql's.
    /// </summary>
    [Fact]
    public void Tests_read_metrics_only_through_HostMetrics() => Assert.Equal(
        [
            "tests/integration/CasPaxos.Client.Tests/Transcript/Application.cs",
            "tests/integration/CasPaxos.Postgres.Tests/PoolNameTests.cs",
            "tests/tools/CasPaxos.Orleans.Chaos.Application/Soak/Gauges.cs",
            "tests/tools/CasPaxos.Testing/HostMetrics.cs",
            "tests/unit/CasPaxos.Registers.Tests/HostMeterTests.cs",
        ],
        FilesWith(@"\bMeter[L]istener\b", "tests"));

    private static IEnumerable<string> FilesWith(string pattern, params string[] folders) =>
        from file in Repository.Files("*.cs")
        let path = Repository.Relative(file)
        where folders.Contains(path.Split('/')[0]) && Regex.IsMatch(File.ReadAllText(file), pattern)
        select path;
}
