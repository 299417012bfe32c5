using CasPaxos.Testing;
using static CasPaxos.Client.Tests.ReplicaServers;

namespace CasPaxos.Client.Tests;

/// <summary>Replicas come back in their own databases after their servers were promoted or restored.</summary>
public abstract class RefillSuite(DatabaseProduct product)
{
    private static readonly string[] Refill = ["cluster", "refill", "--ignore-silos", "--slot"];
    private static readonly string[] Confirm = ["cluster", "confirm-promotion", "--slot"];

    [Fact]
    public async Task Two_replicas_that_are_promoted_and_refilled_in_turn_are_a_quorum_for_a_running_silo()
    {
        await using var cluster = await StartAsync(product, count: 3);
        await cluster.SucceedAsync("cluster", "auto", "off");
        await cluster.StartSiloAsync();
        await cluster[1].QueryAsync("CREATE TABLE orders AS SELECT 1 AS id", Database);
        if (product == DatabaseProduct.Postgres) // It ties rights to objects. MySQL ties them to names, which stay.
        {
            await cluster[1].QueryAsync(
                "CREATE ROLE monitor; GRANT USAGE ON SCHEMA caspaxos TO monitor; " +
                "GRANT SELECT (epoch) ON caspaxos.identity TO monitor",
                Database);
        }

        foreach (var slot in (int[])[1, 2])
        {
            await cluster.WriteAsync($"before {slot}");
            await cluster[slot].PromoteAsync();

            // Only the slow products give the silo its five seconds to object.
            await cluster.SucceedAsync(product == DatabaseProduct.Postgres
                ? [.. Refill, $"{slot}"]
                : ["cluster", "refill", "--slot", $"{slot}"]);
        }

        await cluster[0].Server.KillAsync();
        await cluster.WriteAsync("after");
        await cluster.AssertKeptAsync("before 1", "before 2", "after");
        Assert.Equal(0, await cluster[1].CountFormerAsync(Database));
        Assert.Equal(1, await cluster[1].CountAsync("orders", Database));
        if (product == DatabaseProduct.Postgres)
        {
            await cluster[1].QueryAsync("SET ROLE monitor; SELECT epoch FROM caspaxos.identity", Database);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_refill_touches_no_replica_that_is_needed_and_keeps_the_former_data_until_it_ends()
    {
        await using var cluster = await StartAsync(product, count: 3);
        await cluster.SucceedAsync("put", "kept", "v");
        await cluster[1].PromoteAsync();

        await cluster.RefuseAsync("needs no refill", [.. Refill, "0"]);
        await cluster.RefuseAsync("needs no refill", [.. Refill, "0", "--dry-run"]);
        await cluster[0].QueryAsync("CREATE DATABASE other");
        await cluster.RefuseAsync(
            "needs no refill", [.. Refill, "0", "--dry-run", "--with", cluster[0].ConnectionString("other")]);
        await cluster.RefuseAsync("holds replica 1, not", [.. Refill, "0", "--with", cluster.OwnerOf(1)]);
        await cluster.RefuseAsync(
            "Replica 1 at .*(login that owns the schema|rights ALTER, CREATE and DROP)",
            [.. Refill, "1", "--with", cluster.LoginOf(1)]);
        await cluster.RefuseAsync("a refill risks no loss", [.. Confirm, "1", "--accept-loss"]);
        await cluster[1].SetReadOnlyAsync(Database, readOnly: true);
        await cluster.RefuseAsync("Replica 1 at .*read-only", [.. Refill, "1", "--dry-run"]);
        await cluster.RefuseAsync("Replica 1 at .*read-only", [.. Refill, "1"]);
        await cluster[1].SetReadOnlyAsync(Database, readOnly: false);
        await cluster.SucceedAsync("cluster", "refill", "--slot", "1", "--dry-run");
        Assert.Equal(0, await cluster[1].CountFormerAsync(Database));

        await cluster.SucceedAsync([.. Refill, "1", "--detach"]);
        await cluster.SucceedAsync("cluster", "abort");
        Assert.Equal(1, await cluster[1].CountFormerAsync(Database));
        await cluster.SucceedAsync([.. Refill, "1"]);

        Assert.Equal(0, await cluster[1].CountFormerAsync(Database));
        Assert.Equal(1, await cluster[1].CountRegistersAsync(Database, "kept"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_server_that_was_restored_from_a_backup_is_refilled()
    {
        await using var cluster = await StartAsync(product, count: 3);
        await cluster.SucceedAsync("cluster", "auto", "off");
        await cluster.StartSiloAsync();
        var backup = await cluster[1].CopyFilesAsync();
        await cluster.WriteWithMarkAsync("marked", server: 1);
        await cluster[1].ReplaceFilesAsync(backup);
        await cluster[1].Server.RestartAsync();
        await Eventually.HoldsAsync(async () =>
        {
            await cluster.WriteAsync("marked");
            return (await cluster.OpeningOfAsync(1))?.PutBack is not null;
        });

        await cluster.SucceedAsync([.. Refill, "1"]);

        await cluster[0].Server.KillAsync();
        await cluster.AssertKeptAsync("marked");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task After_two_promotions_an_operator_confirms_the_standby_that_lacks_nothing_and_refills_the_other()
    {
        await using var cluster = await StartAsync(product, count: 3);
        await cluster.SucceedAsync("cluster", "auto", "off");
        await cluster.StartSiloAsync();
        var lagging = await cluster[2].CopyFilesAsync();
        await cluster.WriteWithMarkAsync("marked", server: 2);
        await cluster[1].PromoteAsync();
        await cluster[2].ReplaceFilesAsync(lagging);
        await cluster[2].PromoteAsync();

        var refill = await cluster.RunAsync([.. Refill, "1"]);
        await cluster.RefuseAsync("lacks commits", [.. Confirm, "2", "--accept-loss"]);
        await cluster.RefuseAsync("not a promoted standby", [.. Confirm, "0", "--accept-loss"]);
        await cluster.RefuseAsync("repeat the command with --accept-loss", [.. Confirm, "1"]);
        await cluster[0].Server.KillAsync();
        await cluster.RefuseAsync("do not answer: 0", [.. Confirm, "1", "--accept-loss"]);
        await cluster[0].Server.RestartAsync();
        await cluster.SucceedAsync([.. Confirm, "1", "--accept-loss"]);
        await cluster.SucceedAsync([.. Refill, "2"]);
        var history = await cluster.SucceedAsync("cluster", "history");
        await cluster[0].Server.KillAsync();

        Assert.Contains("caspaxos cluster confirm-promotion", refill.Errors, StringComparison.Ordinal);
        Assert.Contains("promotion of replica 1 confirmed", history.Text, StringComparison.Ordinal);
        await cluster.AssertKeptAsync("marked");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_promotion_during_a_refill_is_confirmed_and_the_refill_continues()
    {
        await using var cluster = await StartAsync(product, count: 3);
        await cluster.SucceedAsync("put", "kept", "v");
        await cluster[1].PromoteAsync();
        await cluster.SucceedAsync([.. Refill, "1", "--detach"]);
        await cluster[2].PromoteAsync();

        await cluster.SucceedAsync([.. Confirm, "2", "--accept-loss", "--allow-degraded"]);
        await cluster.SucceedAsync([.. Refill, "1"]);

        Assert.Equal(0, await cluster[1].CountFormerAsync(Database));
        Assert.Equal(1, await cluster[1].CountRegistersAsync(Database, "kept"));
    }
}

public sealed class RefillOnPostgres() : RefillSuite(DatabaseProduct.Postgres)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_refill_by_address_goes_through_the_operator_s_tunnel_and_can_be_repeated()
    {
        await using var cluster = await StartAsync(DatabaseProduct.Postgres, count: 3);
        await using var tunnel = new TcpProxy(cluster[1].Port);
        await cluster.SucceedAsync("put", "kept", "v");
        string recorded;
        await using (var closed = new TcpProxy(cluster[1].Port))
        {
            recorded = $"127.0.0.1:{closed.Port}";
            await cluster.SucceedAsync(
                "cluster", "readdress", "--replica", cluster.OwnerOf(1), "--to", Through(closed));
        }

        await cluster[1].PromoteAsync();
        cluster.Direct = [0, 2];
        string[] refill = ["cluster", "refill", "--ignore-silos", "--direct", Through(tunnel), "--replica"];

        await cluster.RefuseAsync(
            "a refill risks no loss",
            ["cluster", "confirm-promotion", "--direct", Through(tunnel), "--replica", recorded]);
        await cluster.SucceedAsync([.. refill, $"127.0.0.1:{tunnel.Port}"]);
        var repeated = await cluster.SucceedAsync([.. refill, recorded]);

        Assert.Equal(1, await cluster[1].CountRegistersAsync(Database, "kept"));
        Assert.Equal(0, await cluster[1].CountFormerAsync(Database));
        Assert.Contains("already made this replacement", repeated.Errors, StringComparison.Ordinal);
        Assert.Contains($"{recorded}/{Database}", repeated.Text, StringComparison.Ordinal);
        Assert.DoesNotContain($":{tunnel.Port}/", repeated.Text, StringComparison.Ordinal);

        string Through(TcpProxy proxy) =>
            cluster.OwnerOf(1).Replace($"={cluster[1].Port}", $"={proxy.Port}", StringComparison.Ordinal);
    }

    /// <summary>A view in MySQL names its table, and so shows the new one.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Former_tables_stay_while_a_view_depends_on_them()
    {
        await using var cluster = await StartAsync(DatabaseProduct.Postgres, count: 3);
        await cluster[1].QueryAsync("CREATE VIEW sizes AS SELECT count(*) FROM caspaxos.register", Database);
        await cluster[1].PromoteAsync();
        string[] refill = ["cluster", "refill", "--ignore-silos", "--slot", "1"];

        var withView = await cluster.SucceedAsync(refill);
        Assert.Equal(1, await cluster[1].CountFormerAsync(Database));
        await cluster[1].QueryAsync("DROP VIEW sizes", Database);
        await cluster.SucceedAsync(refill);

        Assert.Contains("others depend on it", withView.Errors, StringComparison.Ordinal);
        Assert.Equal(0, await cluster[1].CountFormerAsync(Database));
    }
}

[Trait("Category", "Slow")]
public sealed class RefillOnMariaDb() : RefillSuite(DatabaseProduct.MariaDb);

[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class RefillOnMySql() : RefillSuite(DatabaseProduct.MySql);
