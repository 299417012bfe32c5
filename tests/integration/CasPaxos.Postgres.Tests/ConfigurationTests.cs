using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Npgsql;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>A database adopts a newer configuration while it is in use (rule 18).</summary>
[Collection(SharedServer.Name)]
[Trait("Category", "Slow")]
public sealed class ConfigurationTests(SharedServer shared)
{
    private static readonly PostgresAcceptorOptions OneServer = Patient with { AllowSharedServer = true };

    [Fact]
    public async Task Nothing_of_an_older_epoch_is_accepted_after_an_adoption_was_answered_a_hundred_times()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        var configuration = acceptor.Configuration;
        for (var round = 1; round <= 100; round++)
        {
            // Each writer alternates between the function for one accept and the function for batches.
            var adopted = false;
            var before = configuration.Epoch;
            var writers = Enumerable.Range(0, 4).Select(async writer =>
            {
                for (var counter = 1; !Volatile.Read(ref adopted); counter++)
                {
                    var ballot = B((round * 1_000_000L) + counter);
                    var call = AcceptCall($"{writer}", ballot, "v", epoch: before);
                    var more = PrepareCall($"{writer}/{counter % 9}", ballot, before);
                    await acceptor.AskAsync(counter % 2 == 0 ? [call] : [call, more]);
                }
            }).ToList();

            configuration = configuration.Readdress(0, $"{round}");
            await acceptor.ConfigureAsync(configuration, default);
            var atOnce = await RowsAsync(acceptor);
            Volatile.Write(ref adopted, true);
            await Task.WhenAll(writers);

            Assert.Equal(atOnce, await RowsAsync(acceptor));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_adoption_waits_for_writers_that_have_read_the_epoch(bool alone)
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(4), "v");
        var me = acceptor.Acceptor.Identity.Incarnation;
        await using var session = await acceptor.ConnectAsync();
        await using var transaction = await session.BeginTransactionAsync();
        await using var writer = session.CreateCommand();
        writer.CommandText = alone
            ? $"SELECT reply FROM caspaxos.accept_one('{me}', 1, 'a', 5, '{P1.Value}', 'w', 0, '{Guid.Empty}')"
            : $"SELECT reply FROM caspaxos.write('{me}', 1, '{{a}}', '{{5}}', ARRAY['{P1.Value}'::uuid], '{{w}}', "
                + $"'{{0}}', ARRAY['{Guid.Empty}'::uuid])";
        Assert.Equal(2, await writer.ExecuteScalarAsync());

        var adoption = acceptor.IntroduceAsync(epoch: 2);
        await Task.Delay(150);
        var waited = !adoption.IsCompleted;
        await transaction.CommitAsync();
        await adoption;

        Assert.True(waited);
        AssertEqual(new AcceptorReply.Report(B(5), Bytes("w")), await acceptor.ReadAsync("a", epoch: 2));
    }

    [Fact]
    public async Task Of_two_configurations_of_one_epoch_exactly_one_is_adopted_fifty_times()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        var configuration = acceptor.Configuration;
        for (var round = 0; round < 50; round++)
        {
            var adoptions = Enumerable.Range(0, 2).Select(address => configuration.Readdress(0, $"{address}"))
                .Select(async next =>
                {
                    try
                    {
                        await acceptor.ConfigureAsync(next, default);
                        return next;
                    }
                    catch (AcceptorUnavailableException alarm)
                    {
                        Assert.Contains("contradicts", alarm.Message, StringComparison.Ordinal);
                        return null;
                    }
                });

            var adopted = Assert.Single(await Task.WhenAll(adoptions), next => next is not null)!;

            Assert.True(adopted.IsSameAs((await acceptor.ConfigureAsync(adopted, default))!));
            configuration = adopted;
        }
    }

    [Theory]
    [InlineData("epoch", "1")]
    [InlineData("cluster", "\"11111111-1111-1111-1111-111111111111\"")]
    public async Task The_database_itself_refuses_a_configuration_that_contradicts_its_own(string field, string value)
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        var me = acceptor.Acceptor.Identity.Incarnation;
        await acceptor.ReadAsync("a"); // A database answers only after a client has opened it.

        var refusal = await Assert.ThrowsAsync<PostgresException>(() => acceptor.ExecuteAsync($$"""
            SELECT caspaxos.adopt('{{me}}', 1, configuration || '{"epoch": 2}' || '{"{{field}}": {{value}}}', true)
              FROM caspaxos.identity
            """));

        Assert.Equal("CP006", refusal.SqlState);
        Assert.True(acceptor.Configuration.IsSameAs((await acceptor.ConfigureAsync(acceptor.Configuration, default))!));
    }

    [Fact]
    public async Task The_database_keeps_the_history_of_its_configurations()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.IntroduceAsync(epoch: 2);
        await acceptor.IntroduceAsync(epoch: 5);

        await using var session = await acceptor.ConnectAsync();
        await using var command = session.CreateCommand();
        command.CommandText = """
            SELECT string_agg(format('%s %s %s', epoch, content->'epoch', adopted_by), ', ' ORDER BY epoch)
              FROM caspaxos.configuration
            """;
        var by = new NpgsqlConnectionStringBuilder(acceptor.ConnectionString).Username;
        Assert.Equal($"1 1 {by}, 2 2 {by}, 5 5 {by}", await command.ExecuteScalarAsync());
    }

    [Fact]
    public async Task A_login_that_may_not_erase_cannot_change_the_configuration_and_says_so()
    {
        await using var owner = await shared.NewAcceptorAsync();
        var login = await shared.NewLoginAsync(owner, "reader", "caspaxos_acceptor");
        await using var cluster = await PostgresCluster.OpenAsync([login], Patient);
        var next = cluster.Configuration.Readdress(0, "of an attacker");

        var refusal = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => cluster.Acceptors[0].ConfigureAsync(next, default));
        var known = await cluster.Acceptors[0].ConfigureAsync(cluster.Configuration, default);

        Assert.Contains("GRANT caspaxos_eraser", refusal.Message, StringComparison.Ordinal);
        Assert.True(owner.Configuration.IsSameAs(known!));
    }

    [Fact]
    public async Task A_client_introduces_its_configuration_to_databases_that_are_behind_also_to_a_new_one()
    {
        var (strings, configuration) = await NewClusterAsync(slots: 2);
        var added = await NewStoreAsync(configuration.ClusterId);
        var joint = configuration.BeginChange(added.Member, prepareQuorum: 1, acceptQuorum: 3); // All must accept.

        var servers = new SlotServers(sharingAllowed: true);
        await using var cluster = await PostgresCluster.OpenAsync(strings, OneServer);
        using var newcomer = (PostgresAcceptor)added.Store.Open(joint, slot: 2, servers).Acceptor;
        AssertEqual(new AcceptorReply.Behind(0), await newcomer.ReadAsync("k"));

        await PutAsync(new RegisterClient(joint, [.. cluster.Acceptors, newcomer]), "during the change");

        var after = joint.Finish(default);
        foreach (var acceptor in cluster.Acceptors.Append(newcomer))
        {
            Assert.True(joint.IsSameAs((await acceptor.ConfigureAsync(after, default))!));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)] // The slot that has left.
    public async Task One_outdated_connection_string_leads_to_the_newest_members(int known)
    {
        var (strings, configuration) = await NewClusterAsync(slots: 3);
        var added = await NewStoreAsync(configuration.ClusterId);
        var after = configuration.BeginChange(added.Member, removed: 1).Finish(default);
        await using (var before = await PostgresCluster.OpenAsync(strings, OneServer))
        {
            await before.Acceptors[known].ConfigureAsync(after, default);
        }

        await using var cluster = await PostgresCluster.OpenAsync([strings[known]], OneServer);
        await PutAsync(new RegisterClient(cluster.Configuration, cluster.Acceptors), "v");

        Assert.True(after.IsSameAs(cluster.Configuration));
        Assert.Equal([0, 2, 3], cluster.Acceptors.Select(acceptor => acceptor.Identity.Slot));
        Assert.Equal(
            known == 1,
            cluster.Warnings.Any(warning => warning.Contains("is no member", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_new_member_does_not_serve_before_others_confirm_it_because_it_may_be_an_early_copy() // T-A12
    {
        var (_, configuration) = await NewClusterAsync(slots: 2);
        var added = await NewStoreAsync(configuration.ClusterId);
        var joint = configuration.BeginChange(added.Member);
        using var alone = new OpenedMembers(new FoundStores([added.Store], (_, _, _) => null), new SlotServers(true));

        var refusal = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => alone.Open(joint)[2]!.Acceptor.ConfigureAsync(joint, default));

        Assert.Contains("not an old copy", refusal.Message, StringComparison.Ordinal);
    }

    private async Task<(string[] ConnectionStrings, Configuration Configuration)> NewClusterAsync(int slots)
    {
        var strings = new string[slots];
        for (var slot = 0; slot < slots; slot++)
        {
            strings[slot] = await shared.NewDatabaseAsync();
        }

        var made = await PostgresCluster.InitializeAsync(strings, new() { AllowSharedServer = true });
        return (strings, made.Configuration);
    }

    /// <summary>Makes a store that is to join a cluster.</summary>
    private async Task<(ISlotStore Store, Member Member)> NewStoreAsync(Guid clusterId)
    {
        var store = new PostgresSlotStore(new SlotDatabase(await shared.NewDatabaseAsync()), slot: 0, OneServer);
        var identity = new StoredIdentity { ClusterId = clusterId, Incarnation = Guid.NewGuid(), Complete = true };
        await store.CreateAsync(identity, default);
        return (store, new Member(identity.Incarnation, store.Address));
    }

    private static async Task<string> RowsAsync(TestAcceptor acceptor)
    {
        var (epoch, _, _) = await acceptor.MarksAsync();
        var page = await acceptor.ScanAsync(new ScanRequest(epoch, "", null, 1000), default);
        return string.Join('\n', page.Rows.Select(row => $"{row.Key} {row.AcceptedBallot} {row.Promised}"));
    }

    private static async Task PutAsync(RegisterClient client, string value)
    {
        var put = new Operation(new OperationId(Guid.NewGuid()), new Change.Put(Bytes(value)));
        Assert.IsType<Outcome.Applied>(
            await client.ExecuteAsync(new RegisterKey("k"), put, timeout: TimeSpan.FromMinutes(1)));
    }
}
