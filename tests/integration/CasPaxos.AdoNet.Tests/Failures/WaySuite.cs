using CasPaxos.Postgres;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>The way to the server is encrypted, or long.</summary>
public abstract class WaySuite(FailingServers servers) : FailureSuite(servers)
{
    [Fact]
    public async Task A_trusted_certificate_is_taken_and_another_one_is_named_with_its_remedy()
    {
        await CreateDatabaseAsync();
        var authority = TestCertificate.Root();
        await Admin.ServeTlsAsync(authority.Issue("127.0.0.1"));
        var (trusted, other) = (Scope.PathOf("trusted.crt"), Scope.PathOf("other.crt"));
        await File.WriteAllTextAsync(trusted, authority.Pem);
        await File.WriteAllTextAsync(other, TestCertificate.Root("other").Pem);

        await Replicas.InitializeAsync(Verified(trusted));
        await AcceptAsync(await Scope.OpenAsync(Verified(trusted)), 1, "v", 0);

        var unknown = await Assert.ThrowsAsync<ClusterException>(() => Scope.OpenAsync(Verified(authority: null)));
        var wrong = await Assert.ThrowsAsync<ClusterException>(() => Scope.OpenAsync(Verified(other)));

        // Oracle's driver checks the authority by itself, and has its own words.
        Assert.True(unknown.Message.Contains(Admin.AuthorityKeyword), unknown.Message);
        Assert.Equal(
            Admin.AuthorityKeyword == "SslCa" && !Owner.Contains("MySql.Data.MySqlClient"),
            unknown.Message.Contains("'DeferCertificateValidation=true'"));
        Assert.Matches($@"no trusted authority: set '{Admin.AuthorityKeyword}'|\(CA\) does not match", wrong.Message);
    }

    /// <summary>The manual tells such a process to allow more time in its connection string.</summary>
    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_server_that_is_160_ms_away_is_reached_with_the_default_limits()
    {
        await CreateDatabaseAsync();
        await Replicas.InitializeAsync(Owner);
        await AcceptAsync(await Scope.OpenAsync(Owner), 1, "v1", 0);
        Ways[0].Delay = TimeSpan.FromMilliseconds(80);

        var far = await Scope.OpenAsync(
            Replicas.StoresOf(new PostgresAcceptorOptions(), $"{Databases[0]};{Admin.TimeoutKeyword}=60"));

        await HasAsync(far.Slots[0].Acceptor, 1, "v1");
        await AcceptAsync(far, 2, "v2", 0);
    }

    /// <summary>Not <c>VerifyFull</c>, with which Oracle's driver demands a certificate of the client too.</summary>
    /// <param name="authority">The file of the trusted authority; null for those of the system.</param>
    private string Verified(string? authority) =>
        $"{Owner};SSL Mode=VerifyCA{(authority is null ? "" : $";{Admin.AuthorityKeyword}={authority}")}";
}

[Trait("Category", "Slow")]
public sealed class WayOnPostgres(PostgresServers servers) : WaySuite(servers), IClassFixture<PostgresServers>;

[Trait("Category", "Slow")]
public sealed class WayOnMariaDb(MariaDbServers servers) : WaySuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class WayOnMySql(MySqlServers84 servers) : WaySuite(servers), IClassFixture<MySqlServers84>;

[Trait("Category", "Slow")]
public sealed class WayOnMariaDbWithOldestDriver(MariaDbServersWithOldestDriver servers)
    : WaySuite(servers), IClassFixture<MariaDbServersWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class WayOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : WaySuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
