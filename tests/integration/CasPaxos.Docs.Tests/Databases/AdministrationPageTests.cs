using System.Runtime.Versioning;
using CasPaxos.Testing;
using static CasPaxos.Docs.Tests.Databases.DatabaseOperator;

namespace CasPaxos.Docs.Tests.Databases;

/// <summary>What the page for administrators says, as far as <see cref="LifeCycleTests"/> does not show it.</summary>
[Collection(CommandTests.OneAtATime)]
[Trait("Category", "Slow")]
[UnsupportedOSPlatform("windows")]
public sealed class AdministrationPageTests
{
    [Theory]
    [InlineData(DatabaseProduct.MariaDb)]
    [InlineData(DatabaseProduct.Postgres)]
    public async Task The_operator_refills_a_replica_and_the_silos_login_uses_it(DatabaseProduct product)
    {
        await using var shell = new PageShell();
        var admin = new DatabaseOperator(shell, product);
        await admin.StartAsync(servers: 3);
        int[] servers = [0, 1, 2];
        shell.Variables["CASPAXOS_DIRECT"] = string.Join('|', servers.Select(one => admin.LoginOf("operator", one)));
        var asSilo = $"CASPAXOS_DIRECT='{string.Join('|', servers.Select(one => admin.LoginOf("silo", one)))}'";
        await admin.RunNamedAsync(AdminPage, "caspaxos init");
        await Task.WhenAll(servers.Select(one => admin.GrantRolesAsync(one)));
        await admin.RunNamedAsync(AdminPage, "caspaxos cluster change-log on");
        await admin.RunAsync($"{asSilo} caspaxos put basket apples");

        await admin.Servers[1].PromoteAsync();
        admin.Fillings["--replica db1"] = $"--replica 127.0.0.1:{admin.Servers[1].Port}";
        var refilled = await admin.RunBlockAsync(PromotionDrill.Page, "refill --replica db1");
        await admin.RunNamedAsync(AdminPage, "caspaxos verify --repair");
        await admin.Servers[0].Server.KillAsync();

        Assert.Contains("has a change log, like the others", refilled, StringComparison.Ordinal);
        Assert.Equal(0, await admin.Servers[1].CountFormerAsync("shop"));
        Assert.Contains("apples", await admin.RunAsync($"{asSilo} caspaxos get basket"), StringComparison.Ordinal);
        var backup = await admin.RunAsync($"{asSilo} caspaxos backup {shell.Folder}/backup.jsonl --one-moment");
        Assert.Matches("Warning: the backup was made without replica 0.*127.0.0.1", backup);
    }

    [Theory]
    [InlineData(DatabaseProduct.MariaDb)]
    [InlineData(DatabaseProduct.Postgres)]
    public async Task A_dump_blocks_no_write(DatabaseProduct product)
    {
        await using var shell = new PageShell();
        var admin = new DatabaseOperator(shell, product);
        await admin.StartAsync(servers: 1);
        var port = admin.Servers[0].Port;
        shell.Variables["CASPAXOS_DIRECT"] = admin.LoginOf("operator", 0);
        shell.Variables["MYSQL_PWD"] = shell.Variables["PGPASSWORD"] = Password;
        admin.Fillings["mysqldump"] = $"mysqldump --no-defaults --host=127.0.0.1 --port={port} --user=operator";
        var dump = product == DatabaseProduct.Postgres
            ? $"{PostgresBinaries.PathOf("pg_dump")} --host=127.0.0.1 --port={port} --username=operator shop"
            : BlockOf(AdminPage, "mysqldump");
        await admin.RunAsync($"""
            caspaxos init
            caspaxos cluster change-log on
            head -c 900000 /dev/urandom >{shell.Folder}/large
            caspaxos put large --file {shell.Folder}/large
            """);

        // The dump stands still within the large value, because nobody reads its output.
        var printed = await admin.RunAsync(
            $$"""{{dump}} | { head -c 200000 >/dev/null; caspaxos incr visits; tail -n 9; }""");

        Assert.Matches("(?i)dump complete", printed);
    }
}
