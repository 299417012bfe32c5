using System.Net;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using static CasPaxos.Client.Tests.TestNode;

namespace CasPaxos.Client.Tests;

/// <summary>Backups and restores of an application whose own silo is the node.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class BackupTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new("caspaxos-backup-");
    private readonly List<Application> _applications = [];

    public async ValueTask InitializeAsync() => await File.WriteAllTextAsync(_folder.PathOf("secret"), ClusterSecret);

    public async ValueTask DisposeAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await Task.WhenAll(_applications.Where(static one => one.Started.IsCompletedSuccessfully)
            .Select(one => one.Host.StopAsync(limit.Token)));
        _applications.ForEach(static one => one.Host.Dispose());
        _folder.Dispose();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_application_waits_for_a_killed_restore_and_then_has_its_states_and_membership_version()
    {
        var old = await StartAsync();
        var large = new string('x', 3_000_000);
        await old.Note("large").SetAsync(large);
        await Task.WhenAll(Enumerable.Range(0, 30).Select(i => old.Note($"{i}").SetAsync($"text {i}")));
        var table = """{"format":1,"version":500,"rows":[]}"""u8.ToArray();
        await old.Registers.PutAsync(new("membership/shop/earlier"), table);
        var file = _folder.PathOf("a.jsonl");
        Ends(0, await RunAsync(old, "backup", file));
        var next = Build(cluster: "another");

        var cut = await ShellAsync(next, $"head -n 9 {file} | \"$@\"", "restore", "-", "--init");
        using var killed = CliProcess.Start(["restore", file, "--init", "--rate", "2", .. Direct(next)]);
        await Eventually.HoldsAsync(() =>
            Task.FromResult(next.Log.Messages.Any(line => line.Contains("has begun a restore"))));
        killed.Interrupt();
        Ends(130, await killed.EndAsync());
        Assert.False(next.Started.IsCompleted);
        Ends(0, await ShellAsync(next, $"gzip < {file} | \"$@\"", "restore", "-", "--init"));
        await next.Started;

        Assert.Contains("without a trailer", Ends(1, cut).Errors);
        Assert.Equal("text 29", (await next.Note("29").GetAsync()).Text);
        Assert.Equal(large, (await next.Note("large").GetAsync()).Text);
        Assert.InRange((await next.Get<IMembershipTable>().ReadAllAsync()).Version.Version, 501, 510);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_resumed_backup_shows_the_moment_of_its_beginning()
    {
        var application = await StartAsync();
        await PutAllAsync("before");
        var file = _folder.PathOf("a.jsonl");
        using var slow = CliProcess.Start(["backup", file, "--rate", "2", .. Direct(application)]);
        await slow.SaidAsync("registers exported");
        slow.Interrupt();
        Ends(130, await slow.EndAsync());
        await PutAllAsync("after");

        var resumed = await RunAsync(application, "backup", file, "--resume", "--json");
        var listed = await RunAsync(application, "backup", "-", "--listing");

        Assert.Equal("True", Ends(0, resumed).Field("oneMoment"));
        Assert.Equal(200, Regex.Count(await File.ReadAllTextAsync(file), Convert.ToBase64String("before"u8)));
        Assert.Contains("\"oneMoment\":false", Ends(0, listed).Line);

        Task PutAllAsync(string text) => Task.WhenAll(Enumerable.Range(0, 200).Select(async i =>
            Assert.IsType<Outcome.Applied>(
                await application.Registers.PutAsync(new($"key/{i}"), System.Text.Encoding.UTF8.GetBytes(text)))));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_value_of_20_MiB_in_one_piece_is_backed_up_checked_and_restored()
    {
        var (old, value) = (await StartAsync(valueBytesMax: 32 << 20), new byte[20 << 20]);
        new Random(1).NextBytes(value);
        Assert.IsType<Outcome.Applied>(await old.Registers.PutAsync(new("big"), value));
        var (file, next) = (_folder.PathOf("a.jsonl"), Build(valueBytesMax: 32 << 20));

        Ends(0, await RunAsync(old, "backup", file, "--one-moment"));
        var check = await Cli.RunAsync(["check", "backup", file, "--json"]);
        var empty = await RunAsync(next, "restore", file);
        var restored = await RunAsync(next, "restore", file, "--init");

        Assert.Equal($"{value.Length}", Ends(0, check).Field("largestValueBytes"));
        Assert.Contains("add --init", Ends(6, empty).Errors);
        Ends(0, restored);
        await next.Started;
        var read = Assert.IsType<Outcome.Applied>(await next.Registers.GetAsync(new("big")));
        Assert.True(read.Current.Payload.Span.SequenceEqual(value));
    }

    private static CliResult Ends(int exitCode, CliResult result)
    {
        Assert.True(result.ExitCode == exitCode, $"{result.ExitCode}: {result.Errors}");
        return result;
    }

    private string[] Direct(Application at) => ["--direct", at.Node, "--secret-file", _folder.PathOf("secret")];

    private Task<CliResult> RunAsync(Application at, params string[] arguments) =>
        Cli.RunAsync([.. arguments, .. Direct(at)]);

    private Task<CliResult> ShellAsync(Application at, string script, params string[] arguments) =>
        CliProcess.ShellAsync(script, [.. arguments, .. Direct(at)]);

    private async Task<Application> StartAsync(int? valueBytesMax = null)
    {
        var application = Build(valueBytesMax: valueBytesMax);
        Ends(0, await RunAsync(application, "init"));
        await application.Started;
        return application;
    }

    /// <summary>Starts a silo on an empty folder.</summary>
    private Application Build(string cluster = "shop", int? valueBytesMax = null)
    {
        var (node, log) = ($"http://127.0.0.1:{FreePorts.Next()}", new RecordingLogger());
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log).SetMinimumLevel(LogLevel.Warning);
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
            .Configure<ClusterOptions>(options => (options.ServiceId, options.ClusterId) = ("shop", cluster))
            .AddCasPaxos(options => options.ValueBytesMax = valueBytesMax ?? options.ValueBytesMax)
            .UseTestNode(node, _folder.PathOf($"{Guid.NewGuid()}")));
        var host = builder.Build();
        _applications.Add(new(host, node, log, host.StartAsync()));
        return _applications[^1];
    }

    private sealed record Application(IHost Host, string Node, RecordingLogger Log, Task Started)
    {
        public IRegisterClient Registers => Get<IRegisterClient>();

        public T Get<T>()
            where T : notnull => Host.Services.GetRequiredService<T>();

        public ITextNoteGrain Note(string key) => Get<IGrainFactory>().GetGrain<ITextNoteGrain>(key);
    }
}
