using System.Security.Cryptography;
using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using static CasPaxos.Client.Tests.TestNode;

namespace CasPaxos.Client.Tests;

/// <summary>The commands on a node that has a state in parts, and a value of 20 MiB in one piece.</summary>
[Trait("Category", "Slow")]
public sealed class LargeValueTests : IAsyncLifetime
{
    private const string State = "grains/default/note/large/state";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-large-");
    private readonly string[] _nodes = [.. Enumerable.Range(0, 2).Select(_ => $"http://127.0.0.1:{FreePorts.Next()}")];
    private readonly byte[] _piece = RandomNumberGenerator.GetBytes(20 << 20);
    private readonly string _text = RandomNumberGenerator.GetHexString(3_000_000);
    private readonly List<IHost> _hosts = [];

    public async ValueTask InitializeAsync()
    {
        var host = Build(0);
        await host.Services.InitializeCasPaxosAsync();
        await host.StartAsync();
        var registers = host.Services.GetRequiredService<IRegisterClient>();
        await Eventually.HoldsAsync(async () => await registers.PutAsync(new("piece"), _piece) is Outcome.Applied);
        await host.Services.GetRequiredService<IGrainStorage>().WriteStateAsync(
            "state", GrainId.Create("note", "large"), new GrainState<string>(_text));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(static host => host.StopAsync()));
        _hosts.ForEach(static host => host.Dispose());
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task They_are_read_listed_verified_copied_to_a_new_slot_and_salvaged()
    {
        var starting = Build(1).StartAsync();
        await WaitUntilListeningAsync(_nodes[1]);
        var added = await DirectAsync("cluster", "add", "--with", _nodes[1]);
        Assert.True(added.ExitCode == 0, added.ToString());
        await starting;

        Assert.Contains(_text, (await DirectAsync("get", State)).Text, StringComparison.Ordinal);
        Assert.Contains(_text, (await RunAsync(ClientSecret, "get", State, "--nodes", _nodes[0])).Text);
        CliResult[] pieces =
            [await DirectAsync("get", "piece"), await RunAsync(ClientSecret, "get", "piece", "--nodes", _nodes[0])];
        Assert.All(pieces, got => Assert.True(_piece.AsSpan().SequenceEqual(got.Output), got.Errors));
        var listed = await DirectAsync("list");
        Assert.Matches($"{State}\t(.|\n)*piece\t", listed.Text);
        Assert.DoesNotContain("parts", listed.Text, StringComparison.Ordinal);
        Assert.Contains("Parts: 12 of 1 registers", (await DirectAsync("parts", "status")).Text);
        Assert.Contains("Parts: 0 deleted", (await DirectAsync("parts", "collect", "--end-uploads")).Text);
        var verified = await DirectAsync("verify", "--repair");
        Assert.True(verified.ExitCode == 0, verified.ToString());

        await Task.WhenAll(_hosts.Select(static host => host.StopAsync()));
        _hosts.ForEach(static host => host.Dispose());
        _hosts.Clear();
        var file = Path.Combine(_folder.FullName, "salvaged");
        var salvaged = await Cli.RunAsync(
            ["salvage", file, "--from", Path.Combine(_folder.FullName, "1", "registers.db")]);
        Assert.True(new FileInfo(file).Length > (_piece.Length + _text.Length) * 4L / 3, salvaged.ToString());
    }

    private Task<CliResult> DirectAsync(params string[] arguments) =>
        RunAsync(ClusterSecret, [.. arguments, "--direct", _nodes[0], "--allow-shared-server"]);

    private IHost Build(int node)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(System.Net.IPAddress.Loopback, FreePorts.Next(), FreePorts.Next())
            .Configure<CasPaxosOptions>(static options =>
            {
                (options.ValueBytesMax, options.ClientsMayUseReservedKeys) = (32 << 20, true);
                options.Compress = false; // The test looks for the text in the stored value.
                options.AcceptorTimeout = TimeSpan.FromMinutes(1);
            })
            .UseTestNode(_nodes[node], Path.Combine(_folder.FullName, $"{node}"), _nodes[..(node + 1)]));
        _hosts.Add(builder.Build());
        return _hosts[^1];
    }
}
