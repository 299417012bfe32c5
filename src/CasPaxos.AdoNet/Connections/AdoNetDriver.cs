using System.Data.Common;
using System.Globalization;
using System.Reflection;

namespace CasPaxos.AdoNet;

/// <summary>
/// An ADO.NET driver, by the invariant name that Orleans gives it. Only the application refers to its package, so it is
/// loaded by name.
/// </summary>
/// <param name="Invariant">The name in settings.</param>
/// <param name="Package">The package, and its assembly.</param>
/// <param name="FactoryType">The name of its factory.</param>
/// <param name="Dialect">The SQL of its servers.</param>
internal sealed record AdoNetDriver(string Invariant, string Package, string FactoryType, SqlDialect Dialect)
{
    /// <summary>The invariant of PostgreSQL, which has a store of its own.</summary>
    public const string Postgres = "Npgsql";

    private const string InvariantMode = "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT";

    private static readonly AdoNetDriver[] All =
    [
        OfMySql("MySql.Data.MySqlConnector", "MySqlConnector", "MySqlConnector.MySqlConnectorFactory"),
        OfMySql("MySql.Data.MySqlClient", "MySql.Data", "MySql.Data.MySqlClient.MySqlClientFactory"),
        OfSqlServer("Microsoft.Data.SqlClient"),
        OfSqlServer("System.Data.SqlClient"),
    ];

    /// <summary>The keyword that keeps a connection out of the caller's transaction.</summary>
    public string EnlistKeyword => Dialect is MySqlDialect ? "AutoEnlist" : "Enlist";

    /// <summary>How to trust a server's certificate. The one that MariaDB makes by itself is in no file.</summary>
    public string CertificateRemedy => $"set '{Dialect.AuthorityKeyword}'" + (Package == "MySqlConnector"
        ? ". If the server is MariaDB 11.4 or later and was given no certificate, set " +
            "'DeferCertificateValidation=true' instead, which verifies the server by the login's password"
        : "");

    /// <summary>Finds a driver by its invariant name, or by the name of its package.</summary>
    /// <exception cref="ArgumentException">The name is unknown. The message completes a sentence.</exception>
    public static AdoNetDriver Find(string invariant) =>
        Array.Find(All, driver => invariant.Equals(driver.Invariant, StringComparison.OrdinalIgnoreCase)
            || invariant.Equals(driver.Package, StringComparison.OrdinalIgnoreCase))
        ?? throw new ArgumentException(
            // Where a semicolon is missing, the rest of the connection string follows, with its password.
            (invariant.Contains('=', StringComparison.Ordinal)
                ? "needs a semicolon after its invariant. "
                : $"has the unknown invariant '{Redaction.OfName(invariant)}'. ") +
            $"Use {Postgres} for PostgreSQL, {All[0].Invariant} or " +
            $"{All[1].Invariant} for MariaDB and MySQL, or {All[2].Invariant} or {All[3].Invariant} for SQL Server.");

    /// <summary>Finds the driver of a connection; null if it is of another one.</summary>
    public static AdoNetDriver? Find(DbConnection connection) => Find(connection.GetType());

    /// <summary>Finds the driver that defines a type; null if it is another one.</summary>
    public static AdoNetDriver? Find(Type type) =>
        Array.Find(All, driver => driver.Package == type.Assembly.GetName().Name);

    /// <summary>The number of a server's error; 0 for any other failure. All drivers name the property so.</summary>
    public static int NumberOf(Exception? failure) =>
        failure is DbException && failure.GetType().GetProperty("Number")?.GetValue(failure) is int number ? number : 0;

    /// <exception cref="ArgumentException">The driver cannot be used. The message completes a sentence.</exception>
    public DbProviderFactory Load()
    {
        var factory = Type.GetType($"{FactoryType}, {Package}", throwOnError: false)
            ?.GetField("Instance", BindingFlags.Public | BindingFlags.Static)?.GetValue(null) as DbProviderFactory
            ?? throw new ArgumentException(
                $"needs the driver {Package} for {Dialect.Product}, which this program lacks. Add it to your " +
                $"application with 'dotnet add package {Package}'. The commands caspaxos and caspaxos-silo have " +
                $"the drivers {All[0].Invariant} and {All[2].Invariant}.");
        if (Dialect is SqlServerDialect)
        {
            RequireCultures();
        }

        return factory;
    }

    private static AdoNetDriver OfMySql(string invariant, string package, string factory) =>
        new(invariant, package, factory, MySqlDialect.Instance);

    private static AdoNetDriver OfSqlServer(string sqlClient) =>
        new(sqlClient, sqlClient, $"{sqlClient}.SqlClientFactory", SqlServerDialect.Instance);

    private static void RequireCultures()
    {
        if (CultureInfo.GetCultures(CultureTypes.NeutralCultures).Length <= 1)
        {
            throw new ArgumentException(
                "needs SQL Server's driver, which does not work with invariant globalization. Install ICU, and set " +
                $"the environment variable {InvariantMode} to 0.");
        }

        // The variable overrides the program's own setting for .NET, but the driver would still obey that setting.
        AppContext.SetSwitch("System.Globalization.Invariant", false);
    }
}
