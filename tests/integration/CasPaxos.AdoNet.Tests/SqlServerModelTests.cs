using System.Text.RegularExpressions;
using CasPaxos.Orleans.Admin;
using Microsoft.Data.SqlClient;
using Microsoft.SqlServer.Dac;
using Microsoft.SqlServer.Dac.Model;

namespace CasPaxos.AdoNet.Tests;

/// <summary>
/// Builds the schema and the commands with DacFx, the compiler of SQL Server's database projects. Unlike a parser, it
/// resolves the names of tables, columns and variables. It does not know the system's views, and makes no plans.
/// </summary>
public sealed partial class SqlServerModelTests
{
    /// <summary>The columns that Orleans gives its table on SQL Server, with the two of Orleans 3.</summary>
    private const string OrleansTable = """
        CREATE TABLE OrleansStorage (
            GrainIdHash INT, GrainTypeHash INT, GrainIdN0 BIGINT, GrainIdN1 BIGINT,
            GrainIdExtensionString NVARCHAR(512), GrainTypeString NVARCHAR(512), ServiceId NVARCHAR(150),
            PayloadBinary VARBINARY(MAX), PayloadJson NVARCHAR(MAX), PayloadXml XML, ModifiedOn DATETIME2(3))
        """;

    private const string OrleansReminders = """
        CREATE TABLE OrleansRemindersTable (
            ServiceId NVARCHAR(150), GrainId VARCHAR(150), ReminderName NVARCHAR(150), StartTime DATETIME2(3),
            Period BIGINT, GrainHash INT, Version INT)
        """;

    private static readonly string[] Numbers = ["generation", "known", "mark", "most", "next", "through", "s"];

    public SqlServerModelTests() => Environment.SetEnvironmentVariable("DACFX_TELEMETRY_OPTOUT", "1");

    [Fact]
    public void The_schema_and_the_commands_of_a_replica_build() =>
        Assert.All(Build(SqlServerTests.Commands), Assert.Fail);

    [Fact]
    public void The_queries_of_an_import_build()
    {
        using var source = SqlClientFactory.Instance.CreateDataSource("");
        var queries = from service in new[] { null, "shop" }
                      let table = new HashedStockTable(source, SqlServerDialect.Instance, service)
                      from query in new[] { table.Sizes, table.Page([]), table.Page(["PayloadJson", "PayloadXml"]) }
                      select query;
        string[] others = [HashedStockTable.Columns, HashedStockTable.Services, StockReminders.Query(true)];

        Assert.All(Build([.. queries, .. others]), Assert.Fail);
    }

    [Theory]
    [InlineData("SELECT stamps FROM caspaxos_register", "stamps")]
    [InlineData("UPDATE caspaxos_heads SET mark = 1", "caspaxos_heads")]
    public void A_wrong_name_fails_the_build(string command, string name) =>
        Assert.Contains(Build([command]), message => message.Contains(name, StringComparison.Ordinal));

    /// <summary>Builds each command as a procedure, and returns the errors and warnings.</summary>
    private static List<string> Build(IEnumerable<string> commands)
    {
        using var model = new TSqlModel(SqlServerVersion.Sql130, new TSqlModelOptions());
        foreach (var table in Table().Matches(SqlServerDialect.Instance.Schema).Select(one => one.Value))
        {
            model.AddObjects(table);
        }

        model.AddObjects(OrleansTable);
        model.AddObjects(OrleansReminders);
        foreach (var (index, command) in commands.Index())
        {
            var parameters = Parameter().Matches(command).DistinctBy(static one => one.Value).Select(static one =>
                $"{one.Value} {(Numbers.Contains(one.Groups[1].Value) ? "BIGINT" : "VARBINARY(MAX)")}");
            model.AddObjects($"CREATE PROCEDURE command{index} {string.Join(", ", parameters)} AS {command}");
        }

        List<string> messages =
        [
            .. model.Validate().Select(static one => one.Message)
                .Where(static text => !text.Contains("[sys].", StringComparison.Ordinal)),
        ];
        if (messages is [])
        {
            using var package = new MemoryStream();
            DacPackageExtensions.BuildPackage(package, model, new PackageMetadata { Name = "replica" });
        }

        return messages;
    }

    [GeneratedRegex("CREATE TABLE [^;]+")]
    private static partial Regex Table();

    [GeneratedRegex(@"(?<!@)@(?!grants)([a-z]+)[0-9]*")]
    private static partial Regex Parameter();
}
