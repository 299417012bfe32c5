using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Playwright;

namespace CasPaxos.Console.Tests;

/// <summary>A browser watches through nginx, which has its default settings.</summary>
public sealed class ProxiedWatchTests
{
    private const string Nginx = "/usr/sbin/nginx";

    private const string Script =
        """
        token => {
            window.seen = { key: [], prefix: [] };
            window.stranger = new EventSource('/registers/other?watch');
            stranger.onerror = () => {
                document.cookie = `caspaxos-token=${token}; SameSite=Strict`;
                new EventSource('/registers/w/a?watch').onmessage = e => seen.key.push(JSON.parse(e.data).value);
                new EventSource('/registers?prefix=w/&watch').onmessage =
                    e => seen.prefix.push(JSON.parse(e.data).value);
            };
        }
        """;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_EventSource_gets_each_state_once_through_a_rolling_restart()
    {
        var chromium = Environment.GetEnvironmentVariable("CASPAXOS_CHROMIUM") ?? "/usr/bin/chromium";
        var isMissing = !File.Exists(Nginx) || !File.Exists(chromium);
        Assert.SkipWhen(
            isMissing && Environment.GetEnvironmentVariable("CI") is null, "apt-get install nginx chromium");
        await using var cluster = await SiloProcessCluster.StartNodesAsync(new()
        {
            Settings = new Dictionary<string, string>
            {
                ["CasPaxos:Access:0:Name"] = "ada",
                ["CasPaxos:Access:0:Token"] = ConsoleCluster.Admin,
                ["CasPaxos:Access:0:Rights"] = "Write, Admin",
                ["AllowedHosts"] = "silos", // nginx sends the name of its upstream as the host.
                ["Silo:DrainTime"] = "00:00:03", // The browser connects again while its silo stops.
            },
            ConfigureClient = static client => client.AddCasPaxos(options => options.Token = ConsoleCluster.Admin),
        });
        await using var scope = new TestScope();
        var port = scope.NextPort();
        scope.AddClient(StartNginx(scope.PathOf(), port, cluster.HttpUrls));
        using var playwright = await Playwright.CreateAsync();
        await using var browser = await playwright.Chromium.LaunchAsync(new() { ExecutablePath = chromium });
        var page = await browser.NewPageAsync();
        page.SetDefaultTimeout(60_000);
        await PutAsync(cluster.HttpUrls[0], "first");
        await page.GotoAsync($"http://127.0.0.1:{port}/page");

        await page.EvaluateAsync(Script, ConsoleCluster.Admin);
        await SeeAsync(page, "first");
        foreach (var (index, silo) in cluster.Silos.Index())
        {
            await silo.StopAsync();
            await PutAsync(cluster.HttpUrls[(index + 1) % 3], $"{index}");
            await SeeAsync(page, $"{index}");
            await silo.RestartAsync();
        }

        Assert.Equal("first,0,1,2", await page.EvaluateAsync<string>("seen.key.join()"));
        Assert.True(await page.EvaluateAsync<bool>("stranger.readyState == EventSource.CLOSED"));
        Assert.Equal(401, await page.EvaluateAsync<int>("fetch('/registers/w/a').then(answer => answer.status)"));
    }

    private static Task<IJSHandle> SeeAsync(IPage page, string value) =>
        page.WaitForFunctionAsync("value => seen.key.includes(value) && seen.prefix.includes(value)", value);

    private static async Task PutAsync(Uri silo, string value)
    {
        using var http = new HttpClient();
        using var content = new StringContent(value);
        http.DefaultRequestHeaders.Authorization = new("Bearer", ConsoleCluster.Admin);
        await Eventually.HoldsAsync(async () =>
        {
            using var answer = await http.PutAsync(new Uri(silo, "registers/w/a"), content);
            return answer.IsSuccessStatusCode;
        });
    }

    /// <summary>Silo 0 is preferred, so that the browser certainly reaches it while it stops.</summary>
    private static LoggedProcess StartNginx(string folder, int port, IReadOnlyList<Uri> silos)
    {
        string[] paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        var servers = silos.Select(static (silo, index) => $"server {silo.Authority} {(index > 0 ? "backup" : "")};");
        File.WriteAllText(
            Path.Combine(folder, "nginx.conf"),
            $$"""
            daemon off; master_process off; pid nginx.pid; events {}
            http {
                access_log off; {{string.Concat(paths.Select(static one => $"{one}_temp_path {one};"))}}
                upstream silos { {{string.Concat(servers)}} }
                server {
                    listen 127.0.0.1:{{port}};
                    location /page { default_type text/html; return 200 "<title>page</title>"; }
                    location / { proxy_pass http://silos; }
                }
            }
            """);
        var nginx = new LoggedProcess(
            Path.Combine(folder, "log"), [Nginx, "-p", folder, "-c", "nginx.conf", "-e", "stderr"]);
        nginx.Start();
        return nginx;
    }
}
