using CasPaxos.Testing;
using static CasPaxos.Client.Tests.ReplicaServers;

namespace CasPaxos.Client.Tests;

/// <summary>A silo keeps its quorum when its databases are replaced, or it holds the change up.</summary>
public abstract class ReplacedDatabaseSuite(DatabaseProduct product)
{
    [Fact]
    public async Task The_new_server_gets_the_registers()
    {
        await using var cluster = await StartAsync(product, count: 4);
        await cluster.SucceedAsync("put", "kept", "v");

        await cluster.SucceedAsync("cluster", "replace", "--slot", "1", "--with", cluster.OwnerOf(3), "--ignore-silos");

        Assert.Equal(1, await cluster[3].CountRegistersAsync(Database, "kept"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_with_data_sources_uses_new_servers_with_the_passwords_of_the_old_ones()
    {
        await using var cluster = await StartAsync(product, count: 5);
        await cluster.StartSiloAsync();
        await cluster.WriteAsync("before");

        foreach (var slot in (int[])[1, 2])
        {
            await cluster[slot + 2].SetPasswordAsync(Login, $"secret{slot}");
            await cluster.SucceedAsync("cluster", "replace", "--slot", $"{slot}", "--with", cluster.OwnerOf(slot + 2));
            cluster.Direct[slot] = slot + 2;
        }

        await Task.WhenAll(Enumerable.Range(0, 3).Select(server => cluster[server].Server.KillAsync()));
        await cluster.WriteAsync("after");
        await cluster.AssertKeptAsync("before", "after");
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_silo_that_cannot_use_the_new_server_holds_the_change_up_only_if_it_would_have_no_quorum(
        bool hasWrongPassword)
    {
        await using var cluster = await StartAsync(product, count: 5);
        await cluster.StartSiloAsync(hasWrongPassword ? null : silo => silo.AddCasPaxosGrainStorageAsDefault(
            options => Enumerable.Range(0, 3).Select(cluster.LoginOf).ToList().ForEach(options.ConnectionStrings.Add)));
        var reason = hasWrongPassword ? cluster[3].WrongPassword : "(GRANT caspaxos_acceptor|the login may use it)";
        await Task.WhenAll(AllowAsync(3, allowed: false), AllowAsync(4, allowed: false));

        var first = await cluster.SucceedAsync("cluster", "replace", "--slot", "1", "--with", cluster.OwnerOf(3));
        cluster.Direct = [0, 2, 3];
        string[] replace = ["cluster", "replace", "--slot", "2", "--with", cluster.OwnerOf(4)];
        await cluster.RefuseAsync($"Silo {SiloName} .*{reason}.*repeat the command", replace);
        var before = await cluster.SucceedAsync("cluster", "show");
        await AllowAsync(4, allowed: true);
        var after = await cluster.SucceedAsync(replace);

        Assert.Matches($"Warning: silo {SiloName} .*{reason}.*quorum", first.Errors);
        Assert.Contains("epoch 3;", before.Text, StringComparison.Ordinal);
        Assert.Contains("epoch 5;", after.Text, StringComparison.Ordinal);

        async Task AllowAsync(int server, bool allowed)
        {
            await cluster[server].SetPasswordAsync(Login, allowed || !hasWrongPassword ? "secret1" : "another");
            await cluster[server].SetSiloRightsAsync(Login, Database, allowed || hasWrongPassword);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_that_was_overruled_holds_up_the_change_that_would_end_its_quorum()
    {
        await using var cluster = await StartAsync(product, count: 4);
        await cluster.StartSiloAsync();
        await cluster.WriteAsync("before");

        // The silo does not know its password for that server.
        await cluster.SucceedAsync("cluster", "replace", "--slot", "1", "--with", cluster.OwnerOf(3), "--ignore-silos");
        cluster.Direct = [0, 2, 3];
        await cluster.RefuseAsync("would have no quorum", "cluster", "remove", "--slot", "2");
        await cluster.RefuseAsync("would have no quorum", "cluster", "quorums", "--prepare", "3", "--accept", "2");

        await cluster.AssertKeptAsync("before");
        Assert.Equal(1, await cluster[3].CountRegistersAsync(Database, "before"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Beside_one_unsafe_server_a_silo_starts_and_commands_work_and_replace_it()
    {
        await using var cluster = await StartAsync(product, count: 4);
        await using var scope = new TestScope();
        await cluster[3].SetPasswordAsync(Login, "secret1");
        await cluster[1].RelaxAsync(relaxed: true);

        await cluster.StartSiloAsync();
        await cluster.WriteAsync("before");
        var status = await cluster.SucceedAsync("status");
        await cluster.SucceedAsync("backup", scope.PathOf("backup.jsonl.gz"));
        await cluster.SucceedAsync("cluster", "replace", "--slot", "1", "--with", cluster.OwnerOf(3));

        Assert.Matches($"Replica 1 does not serve: .*{cluster[1].DurabilitySetting}", status.Text);
        await cluster[0].Server.KillAsync();
        await cluster.AssertKeptAsync("before");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_whose_marks_are_not_kept_is_degraded_and_says_why()
    {
        await using var cluster = await StartAsync(product, count: 3);
        await cluster.StartSiloAsync();
        await cluster.WriteWithMarkAsync("before", server: 1);
        await cluster[1].BreakMarksAsync(Database, broken: true);

        await cluster.WriteAsync("after");

        await cluster.HealthAsync("Degraded: .*Replica 1: The check that notices an old copy .*broken on purpose");
        await cluster[1].BreakMarksAsync(Database, broken: false);
        await cluster.HealthAsync("Healthy: ");
    }
}

public sealed class ReplacedDatabaseOnPostgres() : ReplacedDatabaseSuite(DatabaseProduct.Postgres)
{
    /// <summary>In MySQL, a login that may change registers may store marks too.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_with_the_login_of_a_client_is_told_that_it_stores_no_marks()
    {
        await using var cluster = await StartAsync(DatabaseProduct.Postgres, count: 3);
        await cluster[2].QueryAsync($"REVOKE caspaxos_eraser FROM {Login}");
        await cluster.StartSiloAsync();

        await cluster.HealthAsync(
            "Degraded: .*Replica 2 at .* GRANT caspaxos_eraser", () => cluster.WriteAsync("busy"));
    }
}

[Trait("Category", "Slow")]
public sealed class ReplacedDatabaseOnMariaDb() : ReplacedDatabaseSuite(DatabaseProduct.MariaDb);

[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class ReplacedDatabaseOnMySql() : ReplacedDatabaseSuite(DatabaseProduct.MySql);
