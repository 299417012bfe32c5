using System.Data.Common;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.AdoNet.Tests;

/// <summary>URIs as hosting providers hand them out. Nothing here connects.</summary>
public sealed class PostgresUriTests
{
    private const string Ada = "Username=ada;Password=p@ss+1";

    [Theory]
    [InlineData("postgresql://db0", "Host=db0")]
    [InlineData("\"POSTGRES://ada:p%40ss+1@db0:6543/my%20shop\"\n", "Host=db0;Port=6543;Database=my shop;" + Ada)]
    [InlineData("postgres://ada:p@ss+1@[fd00::5]:1/", "Host=fd00::5;Port=1;" + Ada)]
    [InlineData("postgresql:///shop?host=/run/pg&user=ada&password=p%40ss+1", "Host=/run/pg;Database=shop;" + Ada)]
    [InlineData("postgresql://ada@server@db0?dbname=shop", "Host=db0;Database=shop;Username=ada@server")]
    [InlineData(
        "postgresql://db0?sslmode=require&channel_binding=require&options=endpoint%3Dep-1",
        "Host=db0;SSL Mode=Require;Channel Binding=Require;Options=endpoint=ep-1")]
    [InlineData("postgresql://db0?sslmode=verify-full", "Host=db0;SSL Mode=VerifyFull")]
    [InlineData("postgresql://db0?ssl=true", "Host=db0;SSL Mode=Require")]
    [InlineData("postgresql://db0?sslrootcert=system", "Host=db0;SSL Mode=VerifyFull")]
    [InlineData("postgresql://db0?sslmode=require&sslrootcert=/ca", "Host=db0;SSL Mode=VerifyCA;Root Certificate=/ca")]
    [InlineData(
        "postgresql://db0?sslcert=a&sslkey=b&sslpassword=c&sslnegotiation=direct&gssencmode=disable",
        "Host=db0;SSL Certificate=a;SSL Key=b;SSL Password=c;SSL Negotiation=Direct;GSS Encryption Mode=Disable")]
    [InlineData(
        "postgresql://db0?connect_timeout=9&application_name=shop&target_session_attrs=any",
        "Host=db0;Timeout=9;Application Name=shop;Target Session Attributes=any")]
    public void A_URI_means_what_it_means_to_psql(string uri, string keywords) => Assert.Equal(
        Sorted(keywords), Sorted(ConnectionForms.ForDriver(uri)));

    [Fact]
    public void A_URI_may_have_the_invariant_of_PostgreSQL() => Assert.Equal(
        "db0:5432/shop", Replicas.StoresOf(ConnectionInvariant.Join("Npgsql", "postgres://db0/shop"))[0].Address);

    [Fact]
    public void An_escaped_password_arrives_unchanged_and_one_without_escapes_is_never_shown()
    {
        string[] pieces = ["s3cret", "1", "@", "/", "?", "&", "=", ":", ";", "#", "%", "'", "\"", " ", "ü", "["];
        var (random, refused) = (new Random(7), 0);
        for (var i = 0; i < 5_000; i++)
        {
            var password = string.Concat(random.GetItems(pieces, random.Next(1, 8)));
            var escaped = ConnectionForms.ForDriver($"postgresql://ada:{Uri.EscapeDataString(password)}@db0/shop");
            var address = "db0:5432/shop";

            var failure = Record.Exception(
                () => address = Replicas.StoresOf($"postgresql://ada:{password}@db0/shop")[0].Address);

            Assert.Equal(password, new NpgsqlConnectionStringBuilder(escaped).Password);
            Assert.Equal("db0:5432/shop", address);
            Assert.True(failure is null or ArgumentException, $"{password}: {failure}");
            Assert.DoesNotContain("s3cret", $"{failure}");
            refused += failure is null ? 0 : 1;
        }

        Assert.InRange(refused, 1_000, 4_000);
    }

    private static string[] Sorted(string text) =>
    [
        .. new DbConnectionStringBuilder { ConnectionString = new NpgsqlConnectionStringBuilder(text).ConnectionString }
            .Cast<KeyValuePair<string, object>>().Select(static pair => $"{pair}").Order(StringComparer.Ordinal),
    ];
}
