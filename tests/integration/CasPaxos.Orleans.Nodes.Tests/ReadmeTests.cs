using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>An application needs only the two lines in the README.</summary>
public sealed class ReadmeTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-readme-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task An_application_runs_on_the_lines_that_are_shown()
    {
        var node = $"http://127.0.0.1:{FreePorts.Next()}";
        using var silo = Build(builder => builder.UseOrleans(siloBuilder =>
        {
            siloBuilder.ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next());
            var configuration = Settings(
                ("Nodes:0", node),
                ("Node", node),
                ("DataDirectory", Path.Combine(_folder.FullName, "data")),
                ("ClusterSecrets:0", "cluster-0123456789abcdef0123456789"),
                ("ClientSecrets:0", "client-0123456789abcdef0123456789"),
                ("AllowAnyFileSystem", "true"));
            // <lines>
            siloBuilder.UseCasPaxosCluster(configuration.GetSection("CasPaxos:Cluster"));
            // </lines>
        }));
        using var client = Build(builder => builder.UseOrleansClient(clientBuilder =>
        {
            var configuration = Settings(
                ("Nodes:0", node), ("ClientSecrets:0", "client-0123456789abcdef0123456789"));
            // <lines>
            clientBuilder.UseCasPaxosCluster(configuration.GetSection("CasPaxos:Cluster"));
            // </lines>
        }));
        await silo.Services.InitializeCasPaxosAsync();
        await silo.StartAsync();
        await client.StartAsync();

        var note = client.Services.GetRequiredService<IClusterClient>().GetGrain<INoteGrain>("a note");
        await note.WriteAsync("kept");

        Assert.Equal("kept", await note.ReadAsync());
        await client.StopAsync();
        await silo.StopAsync();
    }

    [Theory]
    [InlineData("README.md")]
    public void The_pages_show_these_very_lines(string page)
    {
        var source = File.ReadAllLines(
            Checkout.PathOf("tests", "integration", "CasPaxos.Orleans.Nodes.Tests", "ReadmeTests.cs"));

        var lines = source.Index().Where(line => line.Item.Trim() == "// <lines>")
            .Select(line => source[line.Index + 1].Trim());

        Assert.Contains(string.Join('\n', lines), File.ReadAllText(Checkout.PathOf(page)), StringComparison.Ordinal);
    }

    private static IConfiguration Settings(params (string Name, string Value)[] settings) =>
        new ConfigurationBuilder()
            .AddInMemoryCollection(settings.ToDictionary(
                setting => $"CasPaxos:Cluster:{setting.Name}", string? (setting) => setting.Value))
            .Build();

    private static IHost Build(Action<HostApplicationBuilder> configure)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        configure(builder);
        return builder.Build();
    }
}
