using System.Net;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

#pragma warning disable ORLEANSEXP005

namespace CasPaxos.Console.Tests;

/// <summary>A silo on PostgreSQL with the console, and an operator who has signed in.</summary>
internal sealed class OperatedApplication(
    TestScope scope, PostgresTestCluster postgres, TestSilo silo, HttpClient browser) : IAsyncDisposable
{
    private static readonly string Program = Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll");

    public PostgresTestCluster Postgres => postgres;

    public TestSilo Silo => silo;

    public HttpClient Browser => browser;

    public IServiceProvider Services => silo.Services;

    public IClusterClient Client => silo.Client;

    public static async Task<OperatedApplication> StartAsync(Action<ISiloBuilder> configure)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var scope = new TestScope();
        var postgres = scope.AddServer(await PostgresTestCluster.StartAsync());
        var cluster = await scope.StartClusterAsync(
            new() { Store = new TestStore.Postgres(postgres), HasConsole = true, Configure = configure });
        return new(scope, postgres, cluster.Silo, await cluster.Silo.SignInAsync());
    }

    /// <summary>Returns the address of the first link or form of a page that leads to another page.</summary>
    public static string Find(string page, string target) =>
        WebUtility.HtmlDecode(Regex.Match(page, $"(?:href|action)=\"({target}\\?[^\"]*)\"").Groups[1].Value);

    public async Task<HttpStatusCode> SubmitAsync(string page, string target, params (string, string)[] fields)
    {
        var proof = Regex.Match(page, "name=\"proof\" value=\"([^\"]*)\"").Groups[1].Value;
        using var form = new FormUrlEncodedContent(fields.Append(("proof", proof)).ToDictionary());
        using var answer = await Browser.PostAsync(Find(page, target), form);
        return answer.StatusCode;
    }

    public Task<string> RunAsync(int exitCode, params string[] arguments) =>
        RunProcessAsync(exitCode, ["dotnet", "exec", Program, .. arguments, "--timeout", "60"]);

    /// <summary>Runs a line of bash, which knows the command <c>caspaxos</c>.</summary>
    public Task<string> RunInShellAsync(int exitCode, string line) => RunProcessAsync(
        exitCode, ["bash", "-c", $$"""caspaxos() { dotnet exec "$0" "$@" --timeout 60; }; {{line}}""", Program]);

    public ValueTask DisposeAsync() => scope.DisposeAsync();

    private async Task<string> RunProcessAsync(int exitCode, string[] words)
    {
        await using var command = new LoggedProcess(
            scope.PathOf($"{Guid.NewGuid()}.log"),
            words,
            new Dictionary<string, string> { ["CASPAXOS_DIRECT"] = string.Join('|', postgres.ConnectionStrings) });
        command.Start();
        Assert.True(await command.WaitForExitAsync() == exitCode, command.ReadLog());
        return command.ReadLog();
    }
}

/// <summary>
/// One application for the tests that inject no fault and touch only their own grains. The first of them starts it.
/// </summary>
public sealed class SharedApplication : IAsyncLifetime
{
    private Task<OperatedApplication>? _started;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() =>
        _started is { IsCompletedSuccessfully: true } ? _started.Result.DisposeAsync() : ValueTask.CompletedTask;

    internal Task<OperatedApplication> GetAsync() => _started ??= OperatedApplication.StartAsync(static silo => silo
        .AddCasPaxosGrainStorageAsDefault().AddCasPaxosLogConsistencyProviderAsDefault().AddCasPaxosJournalStorage()
        .UseCasPaxosReminders());
}

[CollectionDefinition(nameof(SharedApplication))]
public sealed class SharedApplicationCollection : ICollectionFixture<SharedApplication>;
