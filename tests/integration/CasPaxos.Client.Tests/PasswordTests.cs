using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Client.Tests;

/// <summary>Each place that takes a connection string gets a marked password, which must never come back.</summary>
public sealed class PasswordTests : IDisposable
{
    private const string Mark = "opensesame";
    private const string Spaces = $"host=127.0.0.1 port=1 username=ada password={Mark}";
    private const string Good = $"Host=127.0.0.1;Port=1;Password='a;{Mark}'";
    private const string GoodUri = $"postgresql://ada:{Mark}@127.0.0.1:1/shop";
    private const string Incarnation = "0e3b8c52-6f0a-4d0e-9f0b-5a7c1f2d9e64";

    private readonly TestScope _scope = new();

    public void Dispose() => _scope.Dispose();

    [Theory]
    [InlineData("get k --direct")]
    [InlineData("init --direct")]
    [InlineData("migrate --direct")]
    [InlineData("get k --clustering-connection")]
    [InlineData("get k --clustering-database")]
    [InlineData("get k --nodes")]
    [InlineData("get k --gateway")]
    [InlineData($"cluster confirm-move --incarnation {Incarnation} --database")]
    [InlineData("salvage - --from")]
    [InlineData("import-adonet --state cart=basket:string --service-id shop --dry-run --from")]
    [InlineData("mirror-adonet --service-id shop --to")]
    public async Task An_option_refuses_a_malformed_string_without_its_password(string line)
    {
        string[] texts = [Spaces, $"postgresql://ada:1/{Mark}@127.0.0.1:1/shop"];

        var results = await Task.WhenAll(texts.Select(text => Cli.RunAsync([.. line.Split(' '), text])));

        Assert.All(results, static result => Assert.True(result.ExitCode == ExitCodes.Usage, $"{result}"));
        Assert.All(results, static result => Assert.DoesNotContain(Mark, result.Errors + result.Text));
    }

    [Fact]
    public async Task Commands_reach_a_database_by_its_URI_and_do_not_show_a_wrong_password()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var server = await SharedServers.PostgresAsync();
        await server.CreateDatabaseAsync("by_uri");
        var uri = $"postgresql://postgres:{Uri.EscapeDataString(server.Password)}@127.0.0.1:{server.Port}/by_uri";
        var wrong = $"postgres://postgres:{Mark}@127.0.0.1:{server.Port}";

        var init = await Cli.RunAsync(["init", "--direct", uri, "--timeout", "60"]);
        var put = await Cli.RunAsync(["put", "k", "v", "--direct", uri, "--timeout", "60"]);
        var salvage = await Cli.RunAsync(["salvage", _scope.PathOf("saved"), "--from", uri, "--timeout", "60"]);
        var refused = await CliProcess.RunAsync(["get", "k", "--direct", wrong, "--timeout", "60", "--verbose"]);

        Assert.True(init.ExitCode == 0 && put.ExitCode == 0, $"{init} {put}");
        Assert.True(File.Exists(_scope.PathOf("saved")), $"{salvage}");
        Assert.Contains("password authentication failed", refused.Errors);
        Assert.DoesNotContain(Mark, refused.Errors + refused.Text);
    }

    [Theory]
    [InlineData(Spaces)]
    [InlineData(GoodUri)]
    [InlineData($"Invariant=MySqlConnector;Server=db0;Database=shop;User=ada Pwd={Mark}")]
    public void The_line_of_a_retry_has_no_password(string text) =>
        Assert.DoesNotContain(Mark, ConnectionText.Mask(text));

    [Fact]
    public void A_message_loses_the_password_of_a_URI() => Assert.Equal(
        "'postgres://ada:***@db0/shop' is wrong.", Redaction.Apply($"'postgres://ada:a@/{Mark}@db0/shop' is wrong."));

    [Fact]
    public void One_option_may_list_several_URIs() =>
        Assert.Equal([GoodUri, GoodUri], ConnectionText.SplitIfAllAreSlots($"{GoodUri}|{GoodUri}"));

    [Theory]
    [InlineData("Slots:0:ConnectionString", Spaces, "Put semicolons")]
    [InlineData("Slots:0:ConnectionStringFile", $"Host=a;Pwd={Mark}", "does not exist")]
    [InlineData("Slots:0:ConnectionName", Good, "there is no connection string named")]
    [InlineData("Slots:0:ServiceKey", GoodUri, "with the key")]
    [InlineData("Slots:0:GrainStorage", GoodUri, "no grain storage named")]
    [InlineData("Cluster:Nodes:0", Spaces, "Put semicolons")]
    [InlineData("Cluster:Node", Good, "is not one of the addresses")]
    public async Task A_silo_names_a_wrong_setting_without_its_password(string key, string text, string advice)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection([new($"CasPaxos:{key}", text)]);

        var said = await FailToStartAsync(builder, () => UseSilo(builder, silo => _ = key.StartsWith('C')
            ? silo.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"))
            : silo.UseLocalhostClustering(_scope.NextPort(), gatewayPort: 0)
                .AddCasPaxos(builder.Configuration.GetSection("CasPaxos"))));

        Assert.Contains(advice, said);
        Assert.DoesNotContain(Mark, said);
    }

    [Theory]
    [InlineData("clustering")]
    [InlineData("storage")]
    [InlineData("slot")]
    public async Task A_provider_refuses_a_malformed_string_without_its_password(string provider)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());

        var said = await FailToStartAsync(builder, () => UseSilo(builder, silo => _ = provider switch
        {
            "clustering" => silo.UseCasPaxosClustering(static options => options.ConnectionStrings.Add(Spaces)),
            "storage" => silo.UseLocalhostClustering(_scope.NextPort(), gatewayPort: 0)
                .AddCasPaxosGrainStorageAsDefault(static options => options.ConnectionStrings.Add(Spaces)),
            _ => silo.UseLocalhostClustering(_scope.NextPort(), gatewayPort: 0).AddCasPaxosAdoNetSlot(
                "db0", static options => options.Configure(static database =>
                {
                    database.Invariant = "Npgsql";
                    database.ConnectionString = Spaces;
                })),
        }));

        Assert.Contains("Put semicolons", said);
        Assert.DoesNotContain(Mark, said);
    }

    [Theory]
    [InlineData(Good)]
    [InlineData(GoodUri)]
    public async Task A_client_with_databases_as_its_nodes_shows_no_password(string database)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());

        // The database is there twice, which no cluster allows.
        var said = await FailToStartAsync(builder, () => builder.UseOrleansClient(client => client.UseCasPaxosCluster(
            options => Array.ForEach([database, database], options.Nodes.Add))));

        Assert.DoesNotContain(Mark, said);
    }

    /// <summary>Returns the exception and the whole log.</summary>
    private static async Task<string> FailToStartAsync(HostApplicationBuilder builder, Action configure)
    {
        using var log = new RecordingLogger();
        builder.Logging.SetMinimumLevel(LogLevel.Trace).AddProvider(log);
        var failure = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            configure();
            using var host = builder.Build();
            await host.StartAsync();
        });
        return string.Join('\n', log.Lines.Prepend($"{failure}"));
    }

    private void UseSilo(HostApplicationBuilder builder, Action<ISiloBuilder> configure) => builder.UseOrleans(
        silo => configure(silo.ConfigureEndpoints(IPAddress.Loopback, _scope.NextPort(), gatewayPort: 0)));
}
