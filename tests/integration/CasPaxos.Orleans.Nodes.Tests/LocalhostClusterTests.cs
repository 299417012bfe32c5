using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>The one line for development.</summary>
public sealed class LocalhostClusterTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-localhost-");

    private string Data => _folder.PathOf("my data");

    private string Store => Path.Combine(Data, "registers.db");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_state_survives_a_restart_on_other_ports_and_a_second_silo_is_refused()
    {
        using (var first = Build())
        {
            await first.StartAsync();
            await NoteOf(first).WriteAsync("kept");
            Assert.Contains($"{Data} is in use", await RefusalAsync(() => Build()));
            await first.StopAsync();
        }

        using var second = Build();
        await second.StartAsync();
        Assert.Equal("kept", await NoteOf(second).ReadAsync());
        await second.StopAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_state_survives_a_kill_and_Orleans_own_line_connects_a_client()
    {
        var gateway = FreePorts.Next();
        await using var silo = new LoggedProcess(
            _folder.PathOf("silo.log"),
            ["dotnet", "exec", typeof(SiloProgram).Assembly.Location, SiloProgram.Command],
            new Dictionary<string, string>
            {
                [SiloProgram.Localhost] = Data,
                ["SiloPort"] = $"{FreePorts.Next()}",
                ["GatewayPort"] = $"{gateway}",
            });
        foreach (var (before, after) in new[] { ("", "first"), ("first", "second") })
        {
            File.Delete(silo.Log);
            silo.Start();
            await Eventually.HoldsAsync(() => silo.Id is null
                ? throw new InvalidOperationException(silo.ReadLog())
                : Task.FromResult(silo.ReadLog().Contains(SiloProgram.Ready, StringComparison.Ordinal)));
            var builder = Host.CreateEmptyApplicationBuilder(null);
            using var client = builder.UseOrleansClient(client => client.UseLocalhostClustering(gateway)).Build();
            await client.StartAsync();

            Assert.Equal(before, await NoteOf(client).ReadAsync());
            await NoteOf(client).WriteAsync(after);
            Assert.DoesNotContain("No active silo has written a heartbeat", silo.ReadLog()); // It did not wait.
            await client.StopAsync();
            await silo.KillAsync();
        }
    }

    [Theory]
    [InlineData("store deleted", "is lost")]
    [InlineData("store emptied", "delete the folder")]
    [InlineData("marker deleted", "belong to a real cluster")]
    [Trait("Category", "Slow")]
    public async Task A_damaged_folder_is_refused_and_never_initialised(string damage, string expected)
    {
        await PrepareAsync();
        switch (damage)
        {
            case "store deleted":
                Array.ForEach(Directory.GetFiles(Data, "registers.db*"), File.Delete);
                break;
            case "store emptied":
                await File.WriteAllBytesAsync(Store, []);
                break;
            default:
                File.Delete(Path.Combine(Data, LocalhostStart.Marker));
                break;
        }

        var before = ReadStore();

        Assert.Contains(expected, await RefusalAsync(() => Build()));
        Assert.Contains(expected, await RefusalAsync(() => Build()));
        Assert.Equal(before, ReadStore());

        byte[]? ReadStore() => File.Exists(Store) ? File.ReadAllBytes(Store) : null;
    }

    [Fact]
    public async Task A_port_in_use_is_named_and_the_folder_stays_usable()
    {
        var port = FreePorts.Next();
        using var other = new TcpListener(IPAddress.Loopback, port);
        other.Start();

        var refusal = await RefusalAsync(() => Build(gatewayPort: port));

        Assert.Contains($"Port {port}", refusal);
        Assert.Contains("gatewayPort", refusal);
        await PrepareAsync();
        Assert.True(File.Exists(Store));
    }

    [Fact]
    public async Task The_settings_of_a_real_cluster_are_refused()
    {
        var node = $"http://127.0.0.1:{FreePorts.Next()}";

        Assert.Contains(
            "has CasPaxos:Cluster",
            await RefusalAsync(() => Build(host => host.Configuration["CasPaxos:Cluster:Nodes:0"] = node)));
        Assert.Contains(
            "Call either",
            await RefusalAsync(() => Build(host => host.UseOrleans(
                silo => silo.UseCasPaxosCluster(options => options.Nodes.Add(node))))));
        Assert.False(Directory.Exists(Data));
    }

    private static INoteGrain NoteOf(IHost host) =>
        host.Services.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>("a note");

    private static async Task<string> RefusalAsync(Func<IHost> build) =>
        (await Assert.ThrowsAsync<OrleansConfigurationException>(async () =>
        {
            using var host = build();
            await host.StartAsync();
        })).Message;

    /// <summary>Does what a first start does to the folder, without the time that a silo takes.</summary>
    private async Task PrepareAsync()
    {
        using var host = Build();
        await host.Services.GetServices<IHostedService>().OfType<LocalhostStart>().Single().StartingAsync(default);
    }

    private IHost Build(Action<HostApplicationBuilder>? more = null, int? gatewayPort = null)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo => silo.BeCheap().BePatient()
            .UseCasPaxosLocalhostCluster(Data, FreePorts.Next(), gatewayPort ?? FreePorts.Next()));
        more?.Invoke(builder);
        return builder.Build();
    }
}
