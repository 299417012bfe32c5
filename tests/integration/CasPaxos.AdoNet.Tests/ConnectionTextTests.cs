using System.Data.Common;
using CasPaxos.Orleans.Direct;

namespace CasPaxos.AdoNet.Tests;

/// <summary>Connection strings that name their driver. Nothing here connects.</summary>
public sealed class ConnectionTextTests
{
    [Theory]
    [InlineData("Invariant=MySql.Data.MySqlConnector;Server=db0;Database=app", "mysql://db0:3306/app")]
    [InlineData(" host = db0 ; Port=3307; Initial Catalog=app; INVARIANT = mysqlconnector ;", "mysql://db0:3307/app")]
    [InlineData("Invariant=MySql.Data.MySqlClient;Server=db0;Database=app", "mysql://db0:3306/app")]
    [InlineData(@"Invariant=Microsoft.Data.SqlClient;Data Source=db0\one;Database=app", @"sqlserver://db0\one/app")]
    [InlineData("Host=db0;Database=app;Username=CN=a,O=b;Options=-c app.password=x", "db0:5432/app")]
    [InlineData("Host=/run/my db0;Database=app;Password=a password=b", "/run/my db0:5432/app")]
    [InlineData("Invariant=Npgsql;Host=db0;Database=app", "db0:5432/app")]
    [InlineData("Host=db0;Database=app;Password='Invariant=MySqlConnector'", "db0:5432/app")]
    public void The_address_shows_the_product_and_leads_to_the_same_database(string text, string address)
    {
        var stores = Replicas.StoresOf(text);
        var other = address.Replace("db0", "db1", StringComparison.Ordinal);

        Assert.Equal(address, stores[0].Address);
        Assert.Equal(other, DatabaseStores.Find(stores, other, slot: 1)!.Address);
    }

    [Theory]
    [InlineData("Invariant=MySqlConnector Server=db0 Password=secret", "needs a semicolon after its invariant. Use")]
    [InlineData("Invariant=Oracle;Server=db0;Database=app", "unknown invariant 'Oracle'. Use Npgsql")]
    [InlineData("Invariant=System.Data.SqlClient;Server=db0;Database=app", "dotnet add package System.Data.SqlClient")]
    [InlineData("Invariant=MySqlConnector;Server=db0,db1;Database=app", "exactly one Server")]
    [InlineData("Invariant=MySqlConnector;Server=db0", "must name a Database")]
    [InlineData("Invariant=MySqlConnector;Server=db0;Database=app;s3cret=1", "unknown keyword")]
    [InlineData("Invariant=MySqlConnector;Server=db0;Databse=app", "'Databse' is an unknown keyword")]
    [InlineData("Invariant=MySqlConnector;Server=db0;Database=app;Port=x", "'Port' is an unknown keyword, or has a")]
    [InlineData("Server=db0;Database=app;Uid=a;Pwd=b;AllowPublicKeyRetrieval=true", "'AllowPublicKeyRetrieval' is an")]
    [InlineData("Server=db0;Database=app;SslMode=None", "begin it with 'Invariant=MySql.Data.MySqlConnector;'")]
    [InlineData("mysql://app:s3cret@db0/app?ssl=1", "a URI must begin with postgresql://")]
    [InlineData("postgresql://app:s3cret@db0/app", "not a URI of the form postgresql://user:password@host")]
    [InlineData("Host=db0;Password=a;Multiplexing=true", "'Multiplexing' is an unknown keyword")]
    [InlineData("host=db0 user=app password=s3cret", "Put semicolons")]
    [InlineData("host=/run/pg\nsecret=s3cret", "Put semicolons")]
    [InlineData("Host=db0;Username=appPassword=s3cret", "Put semicolons")]
    [InlineData("Host=db0;Database=app,pasword = s3cret", "Put semicolons")]
    [InlineData("Host=db0;Options=-c a=b password=s3cret", "Put semicolons")]
    [InlineData("Host=app:s3cret@db0", "Put semicolons")]
    [InlineData("Host=db0;Database=postgres://app:s3cret@db0/app", "A URI needs no keyword")]
    [InlineData("Invariant=MySqlConnector;Server=db0;Database=app Pwd=s3cret", "Put semicolons")]
    [InlineData("Invariant=Microsoft.Data.SqlClient;Database=app;Server=db0 Password=s3cret", "Put semicolons")]
    public void A_text_that_cannot_work_is_refused_with_its_remedy_and_without_its_password(string text, string remedy)
    {
        var refusal = Assert.Throws<ArgumentException>(() => Replicas.StoresOf($"{text};Password=s3cret"));

        Assert.Contains(remedy, refusal.Message);
        Assert.DoesNotContain("s3cret", refusal.ToString());
    }

    [Fact]
    public void No_part_of_a_password_without_quotes_is_named_as_a_keyword()
    {
        string[] pieces = [";", "=", "secret", " ", "'", "\""];
        string[] beginnings = ["Host=db0;Password=", "Invariant=MySqlConnector;Server=db0;Database=app;Pwd="];
        var (random, refused) = (new Random(7), 0);
        for (var i = 0; i < 2_000; i++)
        {
            var text = beginnings[i % 2] + string.Concat(random.GetItems(pieces, random.Next(1, 8)));

            var failure = Record.Exception(() => Replicas.StoresOf(text));

            Assert.True(failure is null or ArgumentException, $"{text}: {failure}");
            Assert.DoesNotContain("secret", failure?.Message ?? "", StringComparison.OrdinalIgnoreCase);
            refused += failure is null ? 0 : 1;
        }

        Assert.InRange(refused, 500, 1_900);
    }

    [Fact]
    public void A_login_is_never_sent_to_a_server_of_another_product()
    {
        Assert.Null(DatabaseStores.Find(Replicas.StoresOf("Host=db0;Database=app"), "mysql://db1:3306/app", 1));
        Assert.Null(DatabaseStores.Find(
            Replicas.StoresOf("Invariant=MySqlConnector;Server=db0;Database=app"), "sqlserver://db1/app", 1));
    }

    [Theory]
    [InlineData("Invariant=MySqlConnector;Server=db0")]
    [InlineData("Invariant=Npgsql Host=db0 Password=s3cret")]
    public void Two_different_invariants_are_refused(string text) => Assert.DoesNotContain(
        "s3cret", Assert.Throws<ArgumentException>(() => ConnectionInvariant.Join("Npgsql", text)).Message);

    [Fact]
    public void Any_password_reaches_the_driver_unchanged()
    {
        string[] pieces = ["Invariant", "=", ";", "'", "\"", " ", "\\", "ü", "x", "{", "|"];
        var random = new Random(7);
        for (var i = 0; i < 2_000; i++)
        {
            var password = string.Concat(random.GetItems(pieces, random.Next(1, 8)));
            var text = new DbConnectionStringBuilder { ["Server"] = "db0", ["Password"] = password }.ConnectionString;

            var (invariant, remainder) = ConnectionInvariant.Split(ConnectionInvariant.Join("MySqlConnector", text));

            var settings = new DbConnectionStringBuilder { ConnectionString = remainder };
            Assert.Equal(("MySqlConnector", 2, password), (invariant, settings.Count, settings["Password"]));
        }
    }
}
