using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Databases;

namespace CasPaxos.Backups.Tests;

/// <summary>The production check judges connections by their settings. Nothing here connects to a server.</summary>
public sealed class DatabaseTlsTests
{
    [Theory]
    [InlineData("Host=db0.invalid", false, true)]
    [InlineData("Host=db0.invalid;SSL Mode=Prefer", false, true)]
    [InlineData("Host=localhost.invalid;sslmode=Disable", false, true)]
    [InlineData("Host=db0.invalid;Password='SSL Mode=Require'", false, true)]
    [InlineData("Host=db0.invalid;SSL Mode=VerifyFull", false, false)]
    [InlineData("Server=db0.invalid;SslMode=required", false, false)]
    [InlineData("Host=127.0.0.2", false, false)]
    [InlineData("Host=::1", false, false)]
    [InlineData("Host=LocalHost:5433", false, false)]
    [InlineData("Host=/run/postgresql", false, false)]
    [InlineData("Data Source=tcp:db0.invalid,1433", true, false)]
    [InlineData("Data Source=tcp:db0.invalid,1433", false, true)]
    [InlineData("Data Source=tcp:db0.invalid,1433;Encrypt=True", false, false)]
    [InlineData("Data Source=tcp:db0.invalid,1433;Encrypt=False", true, true)]
    [InlineData("Data Source=tcp:localhost,1433;Encrypt=False", true, false)]
    public void A_distant_database_needs_a_setting_that_demands_TLS(string text, bool isDefault, bool isLacking) =>
        Assert.Equal(isLacking, DatabaseTls.IsLacking(text, isDefault));

    [Theory]
    [InlineData("Host=127.0.0.1;Database=a", false)]
    [InlineData("Host=db0.invalid;Database=a", true)]
    [InlineData("Host=db0.invalid;Database=a;SslMode=VerifyFull", false)]
    [InlineData("Invariant=MySql.Data.MySqlConnector;Host=db0.invalid;Database=a", true)]
    [InlineData("Invariant=MySql.Data.MySqlConnector;Host=db0.invalid;Database=a;SslMode=VerifyFull", false)]
    public void Each_kind_of_replica_reports_it(string connectionString, bool isLacking)
    {
        var members = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]);

        var slot = DatabaseStores.Of(connectionString, slot: 0, new())
            .Open(members, slot: 0, new(sharingAllowed: true));

        Assert.Equal(isLacking, slot.LacksTls());
        ((IDisposable)slot.Acceptor).Dispose();
    }
}
