using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using static CasPaxos.Client.Tests.ReplicaServers;

namespace CasPaxos.Client.Tests;

[Trait("Category", "Slow")]
public sealed class ChangedPasswordTests
{
    [Theory]
    [InlineData(DatabaseProduct.Postgres)]
    [InlineData(DatabaseProduct.MariaDb)]
    public async Task No_server_may_stop_until_the_silo_finds_the_new_passwords_in_its_settings(DatabaseProduct product)
    {
        using var scope = new TestScope();
        await using var cluster = await StartAsync(product, count: 3);
        var file = scope.PathOf("db0");
        IConfiguration settings = null!;
        await cluster.StartSiloAsync(silo =>
        {
            settings = silo.Configuration;
            ((IConfigurationBuilder)settings).AddInMemoryCollection(
                [new("CasPaxos:Slots:0:ConnectionStringFile", file), new("CasPaxos:Slots:1:ConnectionName", "db1")]);
            SetLogins(cluster.LoginOf);
            silo.AddCasPaxos(settings.GetSection("CasPaxos"));
        });
        await cluster.WriteAsync("before");
        await cluster.HealthAsync("^Healthy");

        await Task.WhenAll(cluster.Direct.Select(server => cluster[server].SetPasswordAsync(Login, "second")));
        await cluster.HealthAsync("^Degraded.*(New connections to its database fail.*){3}No node may stop");
        await MayStopAsync(exitCode: 9);
        var client = new GrainRegisterClient(cluster.Grains, new() { Timeout = TimeSpan.FromMinutes(1) });
        Assert.False((await client.OverviewAsync(default)).MayStop);

        SetLogins(server => cluster[server].ConnectionString(Database, Login, "second"));
        await cluster.HealthAsync("^Healthy");
        await MayStopAsync(exitCode: 0);
        await cluster[0].Server.RestartAsync();
        await cluster[1].Server.RestartAsync();
        await cluster.WriteAsync("after");

        Task MayStopAsync(int exitCode) => Eventually.ReachedAsync(
            () => cluster.RunAsync("status", "--may-stop"), status => status.ExitCode == exitCode);

        void SetLogins(Func<int, string> loginOf)
        {
            File.WriteAllText(file, $"{loginOf(0)}\n");
            settings["ConnectionStrings:db1"] = loginOf(1);
            settings["CasPaxos:Slots:2:ConnectionString"] = loginOf(2);
        }
    }
}
