using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests.Alerts;

/// <summary>
/// Scrapes silos, and lets Prometheus' tool evaluate the real rules on the result. Rules wait for up to two hours, so
/// the tool gets the present state for that long: counters and ages rise as between two scrapes, and all else stays.
/// </summary>
internal sealed partial class AlertRules(TestScope scope, IReadOnlyList<Uri> silos)
{
    private const string Promtool = "/usr/bin/promtool";

    /// <summary>The rules for rare events look back 15 minutes.</summary>
    private const int MinutesBefore = 20;

    private const int MinutesAfter = 125;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    private readonly HttpClient _http = scope.AddClient(new HttpClient());

    public static string RuleFile => Checkout.PathOf("deploy", "prometheus-alerts.yaml");

    public static void RequireTool() => Assert.SkipWhen(
        !File.Exists(Promtool) && Environment.GetEnvironmentVariable("CI") is null, "apt-get install prometheus");

    public static async Task<(int ExitCode, string Output)> RunToolAsync(string command, string file)
    {
        RequireTool();
        var tool = await Process.RunAndCaptureTextAsync(Promtool, [command, "rules", file]);
        return (tool.ExitStatus.ExitCode, tool.StandardOutput + tool.StandardError);
    }

    /// <summary>Requires that alerts are silent, causes their conditions, and waits until each has fired.</summary>
    /// <param name="cause">Begins a condition that lasts.</param>
    /// <param name="alerts">The names, without the prefix.</param>
    public async Task RaiseAsync(Func<Task> cause, params string[] alerts)
    {
        var before = await ScrapeAsync();
        await Eventually.ReachedAsync(
            async () =>
            {
                before = await ScrapeAsync();
                return string.Join(' ', await EvaluateAsync(alerts, before, before, before));
            },
            static early => early == "");
        await cause();

        var silent = alerts.ToHashSet();
        await Eventually.ReachedAsync(
            async () =>
            {
                silent.ExceptWith(await FindFiringAsync([.. silent], before));
                return string.Join(' ', silent);
            },
            static missing => missing == "");
    }

    /// <summary>Returns those of some alerts that fire if nothing changes.</summary>
    public async Task<IReadOnlyList<string>> FindFiringAsync(params string[] alerts) =>
        await FindFiringAsync(alerts, await ScrapeAsync());

    private static string Format(double value) => value.ToString("0.######", CultureInfo.InvariantCulture);

    /// <summary>Returns the file without the other rules, which would cost most of the time.</summary>
    private static string Select(string[] alerts)
    {
        const string Start = "- alert: CasPaxos";
        var parts = File.ReadAllText(RuleFile).Split(Start);
        return string.Join(Start, parts.Where((rule, i) => i == 0 || alerts.Contains(rule[..rule.IndexOf('\n')])));
    }

    private async Task<IReadOnlyList<string>> FindFiringAsync(string[] alerts, Scrape before)
    {
        var first = await ScrapeAsync();
        await Task.Delay(Pause);
        return await EvaluateAsync(alerts, before, first, await ScrapeAsync());
    }

    private async Task<Scrape> ScrapeAsync()
    {
        var values = new Dictionary<string, double>();
        foreach (var silo in silos)
        {
            var target = $"job=\"caspaxos\",instance=\"{silo.Authority}\"";
            var text = await TryGetAsync(new Uri(silo, "metrics"));
            values[$"up{{{target}}}"] = text is null ? 0 : 1;
            foreach (var sample in Sample().Matches(text ?? "").Select(static match => match.Groups))
            {
                values[$"{sample["name"]}{{{target},{sample["labels"]}}}"] =
                    double.Parse(sample["value"].Value, CultureInfo.InvariantCulture);
            }
        }

        return new(values, Stopwatch.GetTimestamp());
    }

    private async Task<string?> TryGetAsync(Uri address)
    {
        try
        {
            return await _http.GetStringAsync(address);
        }
        catch (HttpRequestException failure) when (failure.StatusCode is null)
        {
            return null;
        }
    }

    /// <summary>The tool reports what it has found only if it expected something else, so it expects nothing.</summary>
    private async Task<IReadOnlyList<string>> EvaluateAsync(string[] alerts, Scrape before, Scrape first, Scrape second)
    {
        var rules = Select(alerts);
        var ruleFile = scope.PathOf("alerts.yaml");
        await File.WriteAllTextAsync(ruleFile, rules);
        var test = new
        {
            interval = "1m",
            input_series = before.Values.Keys.Union(second.Values.Keys)
                .Where(series => rules.Contains(series[..series.IndexOf('{')], StringComparison.Ordinal))
                .Select(series => new { series, values = $"{Begin(series)} {Continue(series, first, second)}" }),
            promql_expr_test = (object[])
            [
                new
                {
                    expr = $"group by (alertname) (last_over_time(ALERTS{{alertstate='firing'}}[{MinutesAfter}m]))",
                    eval_time = $"{MinutesBefore + MinutesAfter}m",
                },
            ],
        };
        var file = scope.PathOf("alerts.test.json");
        await File.WriteAllTextAsync(
            file, JsonSerializer.Serialize(new { rule_files = (string[])[ruleFile], tests = (object[])[test] }));
        var (exitCode, output) = await RunToolAsync("test", file);
        var firing = Alert().Matches(output).Select(static alert => alert.Groups[1].Value).ToList();
        Assert.True(exitCode == 0 || firing.Count > 0, output);
        return firing;

        string Begin(string series) => before.Values.TryGetValue(series, out var value)
            ? $"{Format(value)}+0x{MinutesBefore - 1}"
            : $"_x{MinutesBefore}";
    }

    private static string Continue(string series, Scrape first, Scrape second)
    {
        if (!second.Values.TryGetValue(series, out var value))
        {
            return "stale";
        }

        var rise = value - first.Values.GetValueOrDefault(series, value);
        var minutes = Stopwatch.GetElapsedTime(first.Taken, second.Taken).TotalMinutes;
        return $"{Format(value)}+{Format(rise > 0 && Rising().IsMatch(series) ? rise / minutes : 0)}x{MinutesAfter}";
    }

    [GeneratedRegex(@"^(?<name>caspaxos_\w+)(\{(?<labels>.*)\})? (?<value>\S+)", RegexOptions.Multiline)]
    private static partial Regex Sample();

    [GeneratedRegex(@"^\w+_(total|count|bucket|age_seconds|lag_seconds|stuck_time_seconds)\{")]
    private static partial Regex Rising();

    [GeneratedRegex("alertname=\"CasPaxos(\\w+)\"")]
    private static partial Regex Alert();

    private sealed record Scrape(Dictionary<string, double> Values, long Taken);
}
