using CasPaxos.Grpc.Development;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace CasPaxos.Client.Tests;

/// <summary>The client finds the cluster of an application, such as the template, without options.</summary>
public sealed class ApplicationContextTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-applications-");

    private string Context => _folder.PathOf("context.json");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_running_application_is_found_with_its_port_and_ids_until_it_stops()
    {
        using var host = Build(Context);
        await host.StartAsync();

        // The choice is made here, so that the command cannot go to a silo of others at the default gateway.
        var found = ApplicationChoice.Choose(ApplicationChoice.List(Context, null, null), static () => false);
        var status = await RunAsync(found!.Path, "status");
        await host.StopAsync();

        Assert.True(status.ExitCode == 0, status.ToString());
        Assert.Equal(("shop", "of-shop"), (found.Cluster.ClusterId, found.Cluster.ServiceId));
        Assert.False(File.Exists(found.Path));
    }

    [Fact]
    public async Task An_application_starts_although_its_file_cannot_be_written()
    {
        await File.WriteAllTextAsync(Context, "");
        using var log = new RecordingLogger();
        using var host = Build(Path.Combine(Context, "in a file"), log);

        await host.StartAsync();
        await host.StopAsync();

        Assert.Contains(log.Messages, message => message.EndsWith("--cluster-id shop.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_command_uses_the_application_unless_local_runs_or_another_cluster_is_named()
    {
        Add("shop", 30000);
        ContextFile.Write(Context, Describe("killed", 1) with { ProcessMark = "earlier" });

        Assert.Equal("shop", (await RunAsync(Context, "context", "--json")).Field("clusterId"));
        Assert.Equal("shop", ClusterOf(serviceId: "shop"));
        Assert.Null(ClusterOf(serviceId: "other"));
        ContextFile.Write(Context, Describe("local", 1));
        Assert.Equal("local", ClusterOf(serviceId: null));

        string? ClusterOf(string? serviceId) =>
            (ConnectionOrigin.Find(null, serviceId, _ => Context) as ConnectionOrigin.Context)?.Cluster.ClusterId;
    }

    [Fact]
    public void The_default_gateway_comes_first_and_among_several_others_none_is_chosen()
    {
        Add("shop", 1);
        Assert.Equal("shop", Choose(isDefaultTaken: false));
        Assert.Null(Choose(isDefaultTaken: true));

        Add("bank", 2);
        Assert.Null(Choose(isDefaultTaken: false));
        Assert.Contains(
            "--gateway 127.0.0.1:1 --cluster-id shop, or --gateway 127.0.0.1:2 --cluster-id bank",
            ConnectionOrigin.Find(null, null, _ => Context).Advice);

        Add("usual", 30000);
        Assert.Equal("usual", Choose(isDefaultTaken: true));
    }

    [Fact]
    public void The_file_of_a_killed_application_is_ignored_and_the_next_start_removes_only_that()
    {
        var applications = new LocalApplications(Context);
        var killed = applications.Add(Describe("killed", 1) with { ProcessMark = "earlier" }, 1);
        var unknown = Path.Combine(applications.Folder, "of a later release.json");
        File.WriteAllText(unknown, """{ "version": 4 }""");

        Assert.Null(Choose(isDefaultTaken: false));
        Add("shop", 2);

        Assert.Equal((false, true), (File.Exists(killed), File.Exists(unknown)));
    }

    private static LocalContext Describe(string id, int port) =>
        LocalContext.OfThisProcess(id, id, [$"127.0.0.1:{port}"], [], "");

    private static Task<CliResult> RunAsync(string context, params string[] arguments) =>
        Cli.RunAsync(arguments, variables: new Dictionary<string, string> { [ContextFile.Variable] = context });

    private void Add(string id, int port) => new LocalApplications(Context).Add(Describe(id, port), port);

    private string? Choose(bool isDefaultTaken) =>
        ApplicationChoice.Choose(ApplicationChoice.List(Context, null, null), () => isDefaultTaken)?.Cluster.ClusterId;

    private IHost Build(string context, RecordingLogger? log = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new(ContextFile.Variable, context)]);
        builder.Services.AddSingleton<Microsoft.Extensions.Logging.ILoggerProvider>(log ?? new());
        return builder.UseOrleans(silo => silo
            .UseCasPaxosLocalhostCluster(_folder.PathOf("data"), FreePorts.Next(), FreePorts.Next())
            .Configure<ClusterOptions>(ids => (ids.ClusterId, ids.ServiceId) = ("shop", "of-shop"))).Build();
    }
}
