using System.Text;
using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Client.Tests;

/// <summary>Replicas in ADO.NET grain storage that have all moved serve once an operator has confirmed that.</summary>
public sealed class MovedStorageTests
{
    private static readonly RegisterKey Key = new("kept");

    private readonly Guid[] _replicas = [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()];

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Three_loaded_dumps_name_the_command_and_serve_after_it()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var scope = new TestScope();
        var server = scope.AddServer(await PostgresServer.StartAsync(new() { InMemory = true }));
        await server.CreateDatabaseAsync("former");
        await server.ExecuteAsync(File.ReadAllText(Checkout.PathOf("sql/orleans-storage/postgresql.sql")), "former");
        using (var first = Build(scope, server.ConnectionString("former")))
        {
            await first.Services.InitializeCasPaxosAsync();
            await first.StartAsync();
            await AppliedAsync(() => RegistersOf(first).PutAsync(Key, "v"u8.ToArray()));
            await Eventually.ReachedAsync(() => DescribeAsync(first), text => text.Contains("All replicas serve"));
            await first.StopAsync();
        }

        await server.DumpAsync("former");
        await server.LoadDumpAsync("moved");
        var moved = server.ConnectionString("moved");
        var silo = scope.AddSilo(Build(scope, moved), static host => host.StopAsync());
        await silo.StartAsync();
        var refusal = await Eventually.ReachedAsync(() => DescribeAsync(silo), text => text.Contains("confirm-move"));
        Assert.IsNotType<Outcome.Applied>(await RegistersOf(silo).GetAsync(Key));
        foreach (var replica in _replicas)
        {
            Assert.Equal(0, (await ConfirmAsync($"{replica}", moved)).ExitCode);
        }

        var read = await AppliedAsync(() => RegistersOf(silo).GetAsync(Key));
        Assert.Equal("v"u8.ToArray(), read.Current.Payload.ToArray());
        Assert.Matches("No answer has come from replica [0-2] and replica [0-2][.]", refusal);
        Assert.Equal(3, (await ConfirmAsync($"{Guid.NewGuid()}", moved)).ExitCode);
        Assert.Equal(6, (await ConfirmAsync($"{_replicas[0]}", server.ConnectionString())).ExitCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_replica_that_is_not_confirmed_yet_exposes_two_old_dumps_that_are()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var scope = new TestScope();
        var server = scope.AddServer(await PostgresServer.StartAsync(new() { InMemory = true }));
        var former = await server.CreateDatabaseAsync("former");
        await server.ExecuteAsync(File.ReadAllText(Checkout.PathOf("sql/orleans-storage/postgresql.sql")), "former");
        foreach (var dump in (string[])["earlier", "later"])
        {
            using var host = Build(scope, former);
            await (dump == "earlier" ? host.Services.InitializeCasPaxosAsync() : Task.CompletedTask);
            await host.StartAsync();
            await AppliedAsync(() => RegistersOf(host).PutAsync(Key, Encoding.UTF8.GetBytes(dump)));
            await Eventually.ReachedAsync(() => DescribeAsync(host), text => text.Contains("All replicas serve"));
            for (var write = 0; write < 20; write++) // Each one tells the other replicas of a later mark.
            {
                await AppliedAsync(() => RegistersOf(host).PutAsync(new("other"), "v"u8.ToArray()));
            }

            await host.StopAsync();
            await server.DumpAsync("former");
            await server.LoadDumpAsync(dump);
        }

        var earlier = server.ConnectionString("earlier");
        await Task.WhenAll(ConfirmAsync($"{_replicas[0]}", earlier), ConfirmAsync($"{_replicas[2]}", earlier));
        var silo = scope.AddSilo(
            Build(scope, earlier, server.ConnectionString("later"), earlier), static host => host.StopAsync());
        await silo.StartAsync();

        await Eventually.ReachedAsync(() => DescribeAsync(silo), text => text.Contains("lacks writes"));
        Assert.IsNotType<Outcome.Applied>(await RegistersOf(silo).GetAsync(Key));
    }

    [Theory]
    [InlineData("1", "Host=db", "must be a GUID")]
    [InlineData("0e3b8c526f0a4d0e9f0b5a7c1f2d9e64", " ", "is missing")]
    [InlineData("0e3b8c526f0a4d0e9f0b5a7c1f2d9e64", "Password=secret;SslMode=x;Uid2=me", "with 'Invariant=")]
    [InlineData("0e3b8c526f0a4d0e9f0b5a7c1f2d9e64", "Password=secret;Invariant=Oracle", "unknown invariant")]
    public async Task A_mistake_is_named_without_the_password(string incarnation, string database, string message)
    {
        var result = await ConfirmAsync(incarnation, database);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(message, result.Errors);
        Assert.DoesNotContain("secret", result.Errors);
    }

    private static Task<CliResult> ConfirmAsync(string incarnation, string database) =>
        Cli.RunAsync(["cluster", "confirm-move", "--incarnation", incarnation, "--database", database]);

    private static IRegisterClient RegistersOf(IHost silo) => silo.Services.GetRequiredService<IRegisterClient>();

    private static async Task<Outcome.Applied> AppliedAsync(Func<Task<Outcome>> operation) =>
        (Outcome.Applied)await Eventually.ReachedAsync(operation, static outcome => outcome is Outcome.Applied);

    private static async Task<string> DescribeAsync(IHost silo) => string.Join(
        ' ',
        (await silo.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries.Values
            .Select(static entry => entry.Description));

    private IHost Build(TestScope scope, params string[] databases) => new HostBuilder().UseOrleans(silo =>
    {
        silo.UseLocalhostClustering(scope.NextPort(), gatewayPort: 0).Services.AddHealthChecks().AddCasPaxos();
        foreach (var (slot, replica) in _replicas.Index())
        {
            var database = databases[slot % databases.Length];
            silo.AddCasPaxosAdoNetSlot(
                $"db{replica:N}", options => (options.Invariant, options.ConnectionString) = ("Npgsql", database));
            silo.AddCasPaxos(options =>
            {
                options.AllowSharedServer = true;
                options.Slots.Add(new() { GrainStorage = $"db{replica:N}", Incarnation = replica });
            });
        }
    }).Build();
}
