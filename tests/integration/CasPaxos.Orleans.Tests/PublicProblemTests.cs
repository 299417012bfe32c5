using System.Text.Json;
using System.Text.RegularExpressions;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Tests;

/// <summary>
/// After any failure, a client without the right Admin sees no host, port, database, user or incarnation.
/// </summary>
[Trait("Category", "Slow")]
public sealed class PublicProblemTests
{
    [Theory]
    [InlineData("killed")]
    [InlineData("paused")]
    [InlineData("DROP SCHEMA caspaxos CASCADE")]
    [InlineData("UPDATE caspaxos.identity SET cluster_id = gen_random_uuid()")]
    [InlineData("ALTER TABLE caspaxos.register RENAME TO lost")]
    [InlineData("ALTER ROLE postgres NOLOGIN")]
    public async Task No_answer_of_a_cluster_whose_databases_fail_says_where_they_are(string failure)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var service = new ServiceCluster
        {
            Silos = 1,
            IsPatient = false,
            Configure = options => options.Timeout = TimeSpan.FromSeconds(2),
        };
        await service.InitializeAsync();
        try
        {
            var client = new GrainRegisterClient(
                service.Cluster.Client, new GrainRegisterClientOptions { Timeout = TimeSpan.FromSeconds(3) });
            var key = new RegisterKey("k");
            await Eventually.HoldsAsync(async () => await client.PutAsync(key, new byte[] { 1 }) is Outcome.Applied);
            var hidden = Hidden(service.Postgres);
            foreach (var server in service.Postgres.Servers.Skip(1))
            {
                await BreakAsync(server, failure);
            }

            var texts = new List<string>();
            await Eventually.HoldsAsync(async () =>
            {
                var put = await client.PutAsync(key, new byte[] { 2 });
                var read = await client.GetAsync(new RegisterKey("another"));
                var listed = await Record.ExceptionAsync(() => client.ListAsync(new ListQuery("")));
                var status = await client.StatusAsync();
                texts.AddRange(
                [
                    $"{put}", $"{read}", $"{listed}", JsonSerializer.Serialize(status),
                    put is Outcome.Applied ? "" : $"{client.ToException(key, put)}",
                ]);
                return !status.HasQuorum && read is Outcome.Unavailable && listed is RegisterGrainUnavailableException;
            });

            Assert.All(texts, text => Assert.DoesNotMatch(hidden, text));
            Assert.Contains(texts, text => text.Contains(PublicProblems.NotServing, StringComparison.Ordinal));
        }
        finally
        {
            await Task.WhenAll(service.Postgres.Servers.Select(server => server.ResumeAsync()));
            await service.DisposeAsync();
        }
    }

    /// <summary>Everything that reveals the databases or their addresses.</summary>
    private static Regex Hidden(PostgresTestCluster postgres)
    {
        string[] words =
        [
            "postgres", "caspaxos\\.", "Npgsql", "SQLSTATE", "Socket", "127\\.0\\.0\\.1",
            .. postgres.Servers.Select(server => $"\\b{server.Port}\\b"),
            .. postgres.Cluster.Configuration.Incarnations.Select(incarnation => $"{incarnation}"),
        ];
        return new Regex(string.Join('|', words));
    }

    private static async Task BreakAsync(PostgresServer server, string failure)
    {
        switch (failure)
        {
            case "killed":
                await server.KillAsync();
                break;
            case "paused":
                await server.PauseAsync();
                break;
            default:
                await server.ExecuteAsync(
                    $"{failure}; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid <> pg_backend_pid()");
                break;
        }
    }
}
