using CasPaxos.Changes;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>Access to the port for silos is not enough to be accepted as a silo (rule 25).</summary>
[Collection(SiloCollection.Name)]
[Trait("Category", "Slow")]
public sealed class SiloPortTests(SiloFixture silo)
{
    private const string Secret = "CasPaxos:ClusterSecrets:";
    private const string Authority = "Silo:Tls:AuthorityPath";
    private const string Replacement = "a secret that takes the place of the first";

    [Fact]
    public async Task Secret_certificates_and_authority_are_replaced_silo_by_silo_while_clients_continue()
    {
        SiloFixture.Need();
        using var first = new TestAuthority();
        using var second = new TestAuthority();
        using var old = first.IssueInMemory("client");
        using var renewed = second.IssueInMemory("client");
        var shown = old;
        await using var silos = await SiloProcessCluster.StartAsync(silo.Postgres, new SiloProcessClusterOptions
        {
            Silos = 2,
            Settings = first.SiloSettings(),
            ConfigureClient = client => client.UseTls(tls =>
            {
                tls.AllowAnyRemoteCertificate();
                tls.OnAuthenticateAsClient = (_, connection) =>
                    (connection.TargetHost, connection.ClientCertificates) = ("silo", [shown]);
            }),
        });
        await using var clients = await SiloClients.OfAllAsync(silos, 2);
        using var stop = new CancellationTokenSource();
        var counting = CountAsync(clients.Clients, stop.Token);

        await RestartEachAsync(silos, new() { [Secret + "1"] = Replacement, [Authority] = first.WriteWith(second) });
        shown = renewed;
        await RestartEachAsync(silos, new(second.SiloSettings())
        {
            [Secret + "0"] = Replacement,
            [Authority] = first.WriteWith(second),
        });
        await RestartEachAsync(silos, new() { [Authority] = second.Path });

        await stop.CancelAsync();
        var applied = await counting;
        var read = await clients.Clients[0].GetAsync(new RegisterKey("counted-while-secrets-change"));
        Assert.Equal($"{applied}", System.Text.Encoding.UTF8.GetString(((Outcome.Applied)read).Current.Payload.Span));
        await AssertDoesNotJoinAsync(silos, clients.Clients[0], SiloProcessCluster.ClusterSecret);
    }

    private static async Task RestartEachAsync(SiloProcessCluster silos, Dictionary<string, string> settings)
    {
        foreach (var one in silos.Silos)
        {
            Assert.Equal(0, await one.StopAsync());
            foreach (var (name, value) in settings)
            {
                one.Set(name, value);
            }

            one.Start();
            await silos.HealAsync();
        }
    }

    /// <summary>Restarts the second silo with another secret, and checks that it does not join.</summary>
    private static async Task AssertDoesNotJoinAsync(
        SiloProcessCluster silos, GrainRegisterClient registers, string secret)
    {
        const string Refusal = "does not know the cluster's secret";
        var before = (await registers.StatusAsync()).Silos.Select(one => one.Address);
        Assert.DoesNotContain(Refusal, silos.Silos[0].ReadLog(), StringComparison.Ordinal);

        await silos.Silos[1].KillAsync();
        silos.Silos[1].Set(Secret + "0", secret);
        silos.Silos[1].Set(Secret + "1", secret);
        silos.Silos[1].Start();

        await Eventually.HoldsAsync(() => Task.FromResult(
            silos.Silos[0].ReadLog().Contains(Refusal, StringComparison.Ordinal)));
        var active = (await registers.StatusAsync()).Silos.Where(one => one.State == "Active");
        Assert.Subset(before.ToHashSet(), active.Select(one => one.Address).ToHashSet());
    }

    /// <summary>
    /// Adds 1 again and again, with each client in turn. If an answer is lost, it asks again until it knows the
    /// outcome.
    /// </summary>
    private static async Task<int> CountAsync(IReadOnlyList<IRegisterClient> clients, CancellationToken stop)
    {
        var key = new RegisterKey("counted-while-secrets-change");
        var applied = 0;
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            var outcome = await clients[i % clients.Count].IncrementAsync(key);
            while (outcome is Outcome.Unknown unknown)
            {
                outcome = await clients[++i % clients.Count].RetryAsync(key, new Change.Increment(1), unknown);
            }

            applied += outcome is Outcome.Applied ? 1 : 0;
            await Task.Delay(10, CancellationToken.None); // Leaves processor time to the silos that start.
        }

        return applied;
    }
}
