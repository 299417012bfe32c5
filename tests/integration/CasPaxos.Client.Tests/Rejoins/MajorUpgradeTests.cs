using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class MajorUpgradeTests
{
    private const string Variable = "CASPAXOS_NEWER_POSTGRES";

    [Fact]
    public async Task A_replica_rejoins_after_pg_upgrade()
    {
        var programs = Environment.GetEnvironmentVariable(Variable);
        Assert.SkipWhen(programs is null, $"{Variable} does not name the programs of PostgreSQL 18 or later.");
        await using var cluster = await FailoverServers.StartAsync(DatabaseProduct.Postgres);
        await using var scope = new TestScope();
        await cluster.SucceedAsync("cluster", "change-log", "on");
        await cluster.StartSiloAsync();
        await cluster.PutAsync("before", "v");
        var former = cluster.Client.Configuration.Incarnations[1];
        var server = (PostgresServer)cluster[1].Server;
        var data = $"{server.DataFolder}-newer";
        await server.StopAsync();
        await cluster.PutAsync("meanwhile", "v");

        await RunAsync(
            "initdb", "-D", data, "-U", "postgres", "--encoding=UTF8", "--no-locale", "--no-sync", "--wal-segsize=1",
            "--no-data-checksums");
        await RunAsync(
            "pg_upgrade", "-b", PostgresBinaries.Folder!, "-d", server.DataFolder, "-D", data, "-U", "postgres",
            "-p", $"{server.Port}", "-P", $"{scope.NextPort()}", "--no-sync");
        await RunAsync(
            "pg_ctl", "start", "-D", data, "-l", $"{data}.log", "-o", $"-p {server.Port} -h 127.0.0.1 -k ''");
        scope.AddServer(data, _ => RunAsync("pg_ctl", "stop", "-D", data, "-m", "immediate"));

        await cluster.RejoinedAsync(1, former);
        Assert.Matches("^(Replica . at .*: on\n){3}$", (await cluster.SucceedAsync("cluster", "change-log")).Text);
        Assert.Equal(1, await cluster[1].CountRegistersAsync(FailoverServers.Database, "meanwhile"));
        await cluster[0].Server.KillAsync();
        Assert.Equal("v", await cluster.GetAsync("before"));

        Task RunAsync(string program, params string[] arguments)
        {
            var start = Processes.AsPostgres(Path.Combine(programs!, program), arguments);
            start.WorkingDirectory = Path.GetDirectoryName(data);
            start.Environment["PGPASSWORD"] = server.Password;
            return Processes.RunAsync(start);
        }
    }
}
