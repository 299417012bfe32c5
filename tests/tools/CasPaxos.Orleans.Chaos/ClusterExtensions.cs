using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>What has become of a request.</summary>
/// <param name="Status">Null if no silo got the request, and a timeout if the answer was lost.</param>
internal sealed record Reply(HttpStatusCode? Status, string Text)
{
    /// <summary>Null unless the request was acknowledged.</summary>
    public string? Answer => Status == HttpStatusCode.OK ? Text : null;
}

/// <summary>What most campaigns do with their clusters and silos.</summary>
internal static class ClusterExtensions
{
    /// <summary>Orleans' packages contain no scripts. The first one creates the table that the others add to.</summary>
    private static readonly string[] Scripts =
    [
        "bench/orleans/reminders.sql", "sql/orleans-storage/postgresql.sql", "sql/orleans/clustering.sql",
        "bench/orleans/streams.sql",
    ];

    public static HttpClient Http { get; } =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromHours(1) };

    /// <summary>Runs a campaign, and ends the cluster. After a problem, its folder with the logs stays.</summary>
    public static async Task<bool> RunAsync(this SiloProcessCluster cluster, Func<Task<bool>> passesAsync)
    {
        var hasPassed = false;
        try
        {
            return hasPassed = await passesAsync();
        }
        finally
        {
            if (!hasPassed)
            {
                FailureWatch.Report();
            }

            await cluster.DisposeAsync();
        }
    }

    /// <summary>Starts a server with the tables of Orleans' own providers.</summary>
    public static async Task<PostgresServer> AddOrleansDatabaseAsync(
        this SiloProcessCluster cluster, PostgresServerOptions? options = null)
    {
        var server = cluster.Scope.AddServer(await PostgresServer.StartAsync(options));
        foreach (var script in Scripts)
        {
            await server.ExecuteAsync(await File.ReadAllTextAsync(Checkout.PathOf(script)));
        }

        return server;
    }

    /// <summary>Changes a setting of all silos, for their next starts.</summary>
    public static void Set(this SiloProcessCluster cluster, string setting, string value) =>
        cluster.Silos.ToList().ForEach(silo => silo.Set(setting, value));

    /// <summary>Sends a request once.</summary>
    /// <param name="body">Without one, .NET would repeat the request if its connection breaks.</param>
    public static async Task<Reply> AskAsync(this SiloProcess silo, string path, string body = "-", int seconds = 100)
    {
        try
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
            using var content = new StringContent(body);
            using var answer = await Http.PostAsync(new Uri(silo.HttpUrl!, path), content, limit.Token);
            return new(answer.StatusCode, await answer.Content.ReadAsStringAsync(limit.Token));
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            var wasNotSent = failure is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };
            return new(wasNotSent ? null : HttpStatusCode.RequestTimeout, failure.Message);
        }
    }
}
