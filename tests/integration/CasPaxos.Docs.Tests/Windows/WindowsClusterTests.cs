using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Silos and applications as Windows programs, under Wine.</summary>
[Collection(CommandTests.OneAtATime)]
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class WindowsClusterTests : IAsyncLifetime
{
    private const string Count = "caspaxos sql \"select count(*) from registers where key like 'k%'\" --plain";

    private readonly WindowsNodes _nodes = new();

    private WindowsMachine Machine => _nodes.Machine;

    public ValueTask InitializeAsync() => _nodes.InitializeAsync();

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task A_cluster_keeps_its_data_through_kills_a_lost_disk_and_a_restore()
    {
        Skip.For(WindowsMachine.SkipReason);
        await File.WriteAllTextAsync(Machine.PathOf("key"), $"{new string('7', 64)}\r\n", Encoding.Unicode);
        Machine.Variables["CasPaxos__ContinuousBackup"] = Machine.WindowsPathOf("chain");
        Machine.Variables["CasPaxos__ContinuousBackupInterval"] = "3s";
        Machine.Variables["CasPaxos__ContinuousBackupKeyFile"] = Machine.WindowsPathOf("key");
        Machine.Variables["CasPaxos__BackupDirectory"] = Machine.WindowsPathOf("daily");
        _nodes.StartAll(3);
        await Machine.RunAsync("caspaxos init");
        await _nodes.WaitForAsync("may-stop");

        await PutAsync("1-100");
        await _nodes[2].KillAsync();
        await PutAsync("101-200");
        await Eventually.ReachedAsync(
            () => Task.FromResult(_nodes[0].ReadLog() + _nodes[1].ReadLog()), log => log.Contains("[3030]"));
        Directory.Delete(Machine.PathOf("data", "2"), recursive: true);
        _nodes.Start(2);
        await _nodes.WaitForAsync("may-stop");
        await Machine.RunAsync("caspaxos backup all.jsonl.gz --one-moment; caspaxos purge");
        await Eventually.ReachedAsync(() => Machine.RunAsync("ls daily"), names => names.Contains(".jsonl.gz"));
        await Eventually.ReachedAsync(
            () => Machine.RunAsync($"{Count} --from chain --backup-key-file key 2>errors || cat errors"),
            said => said == "200");

        await _nodes.KillAllAsync();
        await Machine.RunAsync(@"caspaxos salvage salvaged.jsonl --from 'data\0'");
        _nodes.StartAll(3);
        await _nodes.WaitForAsync("may-stop");
        Assert.Equal("200", await CountAsync(node: 2));
        Processes.Signal(_nodes[0].Id!.Value, Processes.SigInt);
        Assert.Equal(0, await _nodes[0].WaitForExitAsync());

        await _nodes.KillAllAsync();
        Directory.Delete(Machine.PathOf("data"), recursive: true);
        Machine.Variables.Keys.Where(name => name.Contains("Backup")).ToList()
            .ForEach(name => Machine.Variables.Remove(name));
        _nodes.StartAll(1);
        await Machine.RunAsync("caspaxos restore all.jsonl.gz --init");
        await _nodes.WaitForAsync("ready");
        Assert.Equal("200", await CountAsync(node: 0));
    }

    [Fact]
    public async Task A_local_cluster_stops_in_order_keeps_its_data_and_ends_with_its_killed_command()
    {
        Skip.For(WindowsMachine.SkipReason);

        // This is what a program gets for "my data\".
        await using var first = Machine.Start("exec silo local --data 'my data\"'");
        await WaitForLocalAsync(first);
        await Machine.RunAsync("caspaxos put greeting Grüße");
        Processes.Signal(first.Id!.Value, Processes.SigInt);

        Assert.Equal(0, await first.WaitForExitAsync());
        Assert.Contains(Machine.WindowsPathOf("my data"), first.ReadLog());
        Assert.Equal(3, Directory.GetFiles(Machine.PathOf("my data"), "silo-*.log")
            .Count(log => File.ReadAllText(log).Contains("[6003]")));
        Assert.False(File.Exists(Machine.PathOf("context.json")));

        await using var second = Machine.Start("exec silo local --data 'my data'");
        var urls = await WaitForLocalAsync(second);
        Assert.Equal("Grüße", await Machine.RunAsync("caspaxos get greeting"));
        await second.KillAsync();

        await Eventually.ReachedAsync(
            () => Machine.RunAsync($"for url in {urls}; do curl -s --noproxy '*' $url || echo $?; done"),
            said => said == "7\n7\n7");
        Assert.Contains("is gone", await Machine.RunAsync("! caspaxos get greeting"));
    }

    [Fact]
    public async Task An_application_keeps_its_states_view_and_reminders_through_a_kill()
    {
        Skip.For(WindowsMachine.SkipReason);
        ExampleCompiler.Emit(Application, Machine.PathOf("Example.dll"));
        await Machine.InstallAsync("app", Machine.PathOf("Example.dll"), host: GetType().Assembly.Location);
        var ports = _nodes.Scope.NextPorts(10);

        Assert.Equal("1 visits, 1 reminders", await Machine.RunAsync($"app {ports} 1 kill || true"));
        Assert.Equal("2 visits, 2 reminders", await Machine.RunAsync($"app {ports} 2 stop"));
    }

    private static string Application => """
        using CasPaxos.Orleans;
        using Microsoft.EntityFrameworkCore;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;

        var (port, version) = (int.Parse(args[0]), int.Parse(args[1]));
        using var host = new HostBuilder().UseOrleans(silo => silo
            .UseCasPaxosLocalhostCluster("data", port, port + 1)
            .AddCasPaxosView<Db>("visits", version, map => map.State<IVisitor, List<int>, Row>(
                "visits", (id, visits) => [new(id.Key.ToString(), visits.Count)]))).Build();
        await host.StartAsync();
        var reminders = await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IVisitor>("ü").VisitAsync();
        var view = host.Services.GetRequiredService<IGrainView<Db>>();
        await view.CatchUpAsync();
        await using (var db = await view.OpenAsync())
        {
            Console.WriteLine($"{db.Set<Row>().Single().Visits} visits, {reminders} reminders");
        }

        if (args[2] == "kill")
        {
            System.Diagnostics.Process.GetCurrentProcess().Kill();
        }

        await host.StopAsync();
        host.Dispose();
        Directory.Delete("data", recursive: true); // Windows refuses this if a file is still open.

        public sealed record Row(string Id, int Visits);

        public sealed class Db(DbContextOptions<Db> options) : DbContext(options)
        {
            protected override void OnModelCreating(ModelBuilder model) => model.AddCasPaxos(typeof(Row));
        }

        public interface IVisitor : IGrainWithStringKey
        {
            Task<int> VisitAsync();
        }

        public sealed class Visitor([PersistentState("visits")] IPersistentState<List<int>> visits)
            : Grain, IVisitor, IRemindable
        {
            public async Task<int> VisitAsync()
            {
                visits.State.Add(1);
                await visits.WriteStateAsync();
                await this.RegisterOrUpdateReminder($"{visits.State.Count}", new(9, 0, 0), new(9, 0, 0));
                return (await this.GetReminders()).Count;
            }

            public Task ReceiveReminder(string name, TickStatus status) => Task.CompletedTask;
        }
        """;

    /// <returns>The HTTP addresses of its silos.</returns>
    private static async Task<string> WaitForLocalAsync(LoggedProcess local)
    {
        var said = await Eventually.ReachedAsync(
            () => Task.FromResult(local.ReadLog()), log => local.Id is null || log.Contains("Ctrl-C stops"));
        Assert.True(local.Id is not null, said);
        return string.Join(' ', Regex.Matches(said, @"(?<=HTTP )http\S+"));
    }

    private Task<string> PutAsync(string range) => Machine.RunAsync(
        $"curl -sSf --fail-early --noproxy '*' -X PUT -d kept '{_nodes.UrlOf(0)}/registers/k[{range}]'");

    private Task<string> CountAsync(int node) => Machine.RunAsync(
        $@"curl -s --noproxy '*' -w '\n' '{_nodes.UrlOf(node)}/registers/k[1-200]' | grep -cx kept");
}
