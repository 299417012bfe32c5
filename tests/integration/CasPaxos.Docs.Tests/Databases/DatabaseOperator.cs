using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using CasPaxos.Testing;
using CasPaxos.Testing.Databases;

namespace CasPaxos.Docs.Tests.Databases;

/// <summary>
/// Follows the manual on database servers of one product. The operator and the silos have only the rights that the
/// page for administrators gives them.
/// </summary>
[UnsupportedOSPlatform("windows")]
internal sealed partial class DatabaseOperator(PageShell shell, DatabaseProduct product)
{
    public const string AdminPage = "docs/database-administration.md";
    public const string Password = "only-a-test";

    public DatabaseAdmin[] Servers { get; private set; } = [];

    /// <summary>The texts of the pages, and what replaces them on this machine.</summary>
    public Dictionary<string, string> Fillings { get; } = [];

    private bool IsPostgres => product == DatabaseProduct.Postgres;

    /// <summary>Starts servers with the two logins, and an empty database <c>shop</c>.</summary>
    public async Task StartAsync(int servers)
    {
        Skip.For(DatabaseAdmin.SkipReasonOf(product));
        Servers = await Task.WhenAll(Enumerable.Range(0, servers).Select(async _ =>
        {
            var server = shell.Scope.AddServer(await DatabaseAdmin.StartAsync(product));
            await server.QueryAsync(IsPostgres
                ? "DROP ROLE caspaxos_acceptor, caspaxos_eraser; " +
                    $"CREATE ROLE operator LOGIN CREATEROLE PASSWORD '{Password}'; " +
                    $"CREATE ROLE silo LOGIN PASSWORD '{Password}'"
                : $"CREATE USER operator IDENTIFIED BY '{Password}', silo IDENTIFIED BY '{Password}'");
            await CreateDatabaseAsync(server, "shop");
            return server;
        }));
    }

    public async Task CreateDatabaseAsync(DatabaseAdmin server, string name)
    {
        await server.QueryAsync($"CREATE DATABASE {name}");
        await server.QueryAsync(IsPostgres
            ? $"GRANT CREATE ON DATABASE {name} TO operator"
            : StatementsWith("TO operator").Replace(" shop.", $" {name}.", StringComparison.Ordinal));
    }

    /// <summary>Gives the silos the roles of PostgreSQL. The other products need nothing more.</summary>
    /// <param name="server">The server.</param>
    /// <param name="isInitialized">True if an initialisation has created the roles.</param>
    public Task GrantRolesAsync(int server, bool isInitialized = true) => !IsPostgres
        ? Task.CompletedTask
        : Servers[server].QueryAsync(
            (isInitialized ? "" : "CREATE ROLE caspaxos_acceptor; CREATE ROLE caspaxos_eraser; ") +
            StatementsWith("caspaxos_eraser"));

    public string LoginOf(string user, int server, string database = "shop") =>
        Servers[server].ConnectionString(database, user, Password);

    /// <summary>Runs the first block of a page that contains a text. It must succeed.</summary>
    public Task<string> RunBlockAsync(string page, string part) => RunAsync(BlockOf(page, part));

    /// <summary>Runs a command that a sentence of a page names.</summary>
    public Task<string> RunNamedAsync(string page, string command)
    {
        Assert.Contains($"`{command}`", Manual.Today.Texts[page], StringComparison.Ordinal);
        return RunAsync(command);
    }

    public Task<string> RunAsync(string commands)
    {
        var text = Fill(commands);
        Assert.DoesNotMatch("…|s3://|~/", text); // No command may leave the test's servers and folder.
        return shell.SucceedAsync(text);
    }

    public string Fill(string text) =>
        Fillings.Aggregate(text, static (filled, one) => filled.Replace(one.Key, one.Value, StringComparison.Ordinal));

    public static string BlockOf(string page, string part) =>
        Manual.Today.BlocksOf(page).First(block => block.Text.Contains(part, StringComparison.Ordinal)).Text;

    /// <summary>Returns the first example of a page that is in a language, and contains a text.</summary>
    public static string ExampleOf(string page, string language, string part) => Example()
        .Matches(Manual.Today.Texts[page]).Where(match => match.Groups["language"].Value == language)
        .Select(static match => match.Groups["text"].Value)
        .First(text => text.Contains(part, StringComparison.Ordinal));

    private static string StatementsWith(string part) => ExampleOf(AdminPage, "sql", part);

    [GeneratedRegex(@"```(?<language>\w+)\n(?<text>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();
}
