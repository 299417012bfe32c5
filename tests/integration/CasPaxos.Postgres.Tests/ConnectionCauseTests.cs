using CasPaxos.Testing;

namespace CasPaxos.Postgres.Tests;

/// <summary>A connection that fails names its inner cause, and never the password.</summary>
public sealed class ConnectionCauseTests
{
    private const string Password = "not-the-password";

    [Fact]
    public async Task A_closed_port_and_an_unknown_host_are_named()
    {
        await AssertNamedAsync($"Host=127.0.0.1;Port={FreePorts.Next()}", "Connection refused");

        // This label is too long for DNS, so no server is asked.
        await AssertNamedAsync($"Host={new string('x', 70)}.invalid", "the host is unknown");
    }

    private static async Task AssertNamedAsync(string database, string cause)
    {
        var failure = await Assert.ThrowsAsync<PostgresClusterException>(() => PostgresCluster.OpenAsync(
            [$"{database};Username=postgres;Password={Password}"], TestAcceptor.Patient));

        Assert.True(failure.Message.Contains(cause, StringComparison.Ordinal), failure.Message);
        Assert.DoesNotContain(Password, failure.ToString(), StringComparison.Ordinal);
    }
}
