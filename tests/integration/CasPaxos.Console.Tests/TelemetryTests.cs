using System.Diagnostics.Metrics;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>What Prometheus, Grafana and a terminal get.</summary>
[Collection(nameof(ConsoleCluster))]
public sealed class TelemetryTests(ConsoleCluster cluster)
{
    [Fact]
    public async Task Every_metric_and_label_of_the_dashboard_and_the_alerts_exists()
    {
        using var http = new HttpClient { BaseAddress = cluster.Silos.HttpUrls[0] };
        Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync("metrics")).StatusCode);
        http.DefaultRequestHeaders.Authorization = new("Bearer", ConsoleCluster.Tenant);
        await Eventually.ReachedAsync(
            () => http.PutAsync("registers/shop/measured", null), static answer => answer.IsSuccessStatusCode);
        var scraped = await Eventually.ReachedAsync(
            () => http.GetStringAsync("metrics"),
            text => text.Contains("kind=\"put\",outcome=\"applied\",le=\"0.001\""));
        var dashboard = JsonNode.Parse(File.ReadAllText(Checkout.PathOf("deploy", "grafana-dashboard.json")))!;
        var alerts = k8s.KubernetesYaml.Deserialize<RuleFile>(
            File.ReadAllText(Checkout.PathOf("deploy", "prometheus-alerts.yaml")));
        var queries = string.Join('\n', dashboard["panels"]!.AsArray()
            .SelectMany(panel => panel!["panels"]?.AsArray().ToList() ?? [panel])
            .SelectMany(panel => panel!["targets"]!.AsArray(), (_, target) => $"{target!["expr"]}")
            .Concat(alerts.Groups.Single().Rules.Select(rule => $"{rule["expr"]}")));
        var page = File.ReadAllText(Checkout.PathOf("docs", "runbooks", "diagnostics.md"));

        // A scrape lacks instruments without measurements. It shows that the names here are translated correctly.
        var known = Instruments().SelectMany(NamesOf).ToList();
        Assert.Equal([], Find(scraped, @"(?m)^(caspaxos_\w+)").Except(known));
        Assert.Equal([], Find(queries + page, @"(caspaxos_\w+)").Except(known));
        Assert.Equal([], Find(queries, @"(\w+)=~?""|by \((?:(?<1>\w+)(?:, )?)+\)")
            .Except(["job", "instance", "team", "host", .. StuckToolTests.Labels, .. Find(scraped, @"(\w+)=""")]));
    }

    [Fact]
    public async Task Top_prints_once_into_a_pipe_and_redraws_a_terminal_where_long_jobs_have_a_bar()
    {
        await Task.WhenAll(Enumerable.Range(0, 30).Select(i => cluster.PutAsync($"slow/{i}", "")));
        var ids = $"--cluster-id {SiloProcessCluster.ClusterId} --service-id {SiloProcessCluster.ClusterId}";
        var top = $"top --gateway {cluster.Silos.Gateways[0]} {ids}";

        await RunOnTerminalAsync($"{top} | cat", @"replicas serve[^\e]+web-0[^\e]+applied a second[ │|]+\d");
        await RunOnTerminalAsync(top, @"(?s)web-0.+\e\[\d+A.+web-0");
        await RunOnTerminalAsync(
            $"verify --prefix slow/ --rate 5 --allow-shared-server --direct {cluster.Silos.Nodes[0]}",
            "█░* .* verified");
    }

    /// <summary>Runs the command line until it has printed something.</summary>
    private static async Task RunOnTerminalAsync(string arguments, string pattern)
    {
        var line = $"stty cols 120 rows 60; dotnet exec '{AppContext.BaseDirectory}caspaxos-cli.dll' {arguments}";
        await using var terminal = new LoggedProcess(
            Path.GetTempFileName(),
            ["script", "--quiet", "--flush", "--command", line, "/dev/null"],
            new Dictionary<string, string>
            {
                ["TERM"] = "xterm",
                ["CASPAXOS_TIMEOUT"] = "60",
                ["CASPAXOS_TOKEN"] = ConsoleCluster.Admin,
                ["CASPAXOS_SECRET"] = SiloProcessCluster.ClusterSecret,
            });
        terminal.Start();
        await Eventually.HoldsAsync(
            () => Task.FromResult(terminal.Id is null || Regex.IsMatch(terminal.ReadLog(), pattern)));
        Assert.True(Regex.IsMatch(terminal.ReadLog(), pattern), terminal.ReadLog());
        File.Delete(terminal.Log);
    }

    private static List<string> Find(string text, string pattern)
    {
        var found =
            Regex.Matches(text, pattern).SelectMany(match => match.Groups[1].Captures, (_, one) => one.Value).ToList();
        Assert.NotEmpty(found);
        return found;
    }

    private static IReadOnlyList<Instrument> Instruments()
    {
        Type[] parts =
        [
            typeof(Telemetry), typeof(Sqlite.SqliteAcceptorOptions), typeof(Coordination.Coordinator),
            typeof(Orleans.CasPaxosOptions), typeof(Orleans.StreamAdmin), typeof(Orleans.Direct.DirectRegisterOptions),
            typeof(Orleans.Storage.GrainStateJsonExtensions),
            typeof(Orleans.CasPaxosClusterOptions), typeof(Orleans.GrainMap), typeof(Orleans.CasPaxosJournalOptions),
        ];
        return HostMetrics.InstrumentsOf(parts.Select(type => type.Assembly));
    }

    private static string[] NamesOf(Instrument instrument)
    {
        var name = instrument.Name.Replace('.', '_')
            + instrument.Unit switch { "s" => "_seconds", "d" => "_days", "By" => "_bytes", _ => "" };
        return instrument.GetType().Name switch
        {
            "Counter`1" => [$"{name}_total"],
            "Histogram`1" => [$"{name}_bucket", $"{name}_sum", $"{name}_count"],
            _ => [name],
        };
    }

    private sealed class RuleFile
    {
        public List<RuleGroup> Groups { get; set; } = [];
    }

    private sealed class RuleGroup
    {
        public List<Dictionary<string, object>> Rules { get; set; } = [];
    }
}
