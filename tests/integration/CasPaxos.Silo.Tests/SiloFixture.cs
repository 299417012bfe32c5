using System.Net.Http.Headers;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>One cluster for most tests, with three servers and three silos. The last silo has access rules.</summary>
public sealed class SiloFixture : IAsyncLifetime
{
    public const string Token = "a-token-that-only-the-tests-know";
    public const int ValueBytesMax = 4096;

    /// <summary>The limit of the second silo.</summary>
    public const int GatewayConnectionsMax = 32;

    /// <summary>The silo with a short timeout, for tests that wait for all of it because there is no quorum.</summary>
    public const int Impatient = 1;

    /// <summary>The timeout of the other silos and of clients. It outlasts a stall of the machine.</summary>
    public static readonly TimeSpan OperationTimeout = TimeSpan.FromSeconds(15);

    private PostgresTestCluster? _postgres;
    private SiloProcessCluster? _silos;

    public PostgresTestCluster Postgres => _postgres!;

    public SiloProcessCluster Silos => _silos!;

    public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromMinutes(2) };

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is not null)
        {
            return;
        }

        _postgres = await PostgresTestCluster.StartAsync(
            acceptors: PatientOptions.Acceptors, server: new PostgresServerOptions { InMemory = true });
        _silos = await SiloProcessCluster.StartAsync(_postgres, new SiloProcessClusterOptions
        {
            Settings = new Dictionary<string, string>
            {
                ["CasPaxos:ValueBytesMax"] = $"{ValueBytesMax}",
                ["CasPaxos:Timeout"] = $"{OperationTimeout}",
            },
            SettingsOf = static silo => silo switch
            {
                Impatient => new Dictionary<string, string>
                {
                    ["CasPaxos:GatewayConnectionsMax"] = $"{GatewayConnectionsMax}",
                    ["CasPaxos:Timeout"] = "00:00:05",
                },
                2 => AccessTests.Rules,
                _ => new Dictionary<string, string> { ["Silo:HttpLeasesMax"] = "2" },
            },
        });
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        if (_silos is not null)
        {
            await _silos.DisposeAsync();
        }

        if (_postgres is not null)
        {
            await _postgres.DisposeAsync();
        }
    }

    /// <summary>Sends a request to one of the silos, and checks the answer against the OpenAPI document.</summary>
    public async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, byte[]? body = null, int silo = 0, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(method, new Uri(Silos.HttpUrls[silo], path));
        request.Content = body is null ? null : new ByteArrayContent(body);
        foreach (var (name, value) in headers)
        {
            _ = request.Headers.TryAddWithoutValidation(name, value)
                || (request.Content ??= new ByteArrayContent([])).Headers.TryAddWithoutValidation(name, value);
        }

        var answer = await Http.SendAsync(request);
        if (!headers.Any(header => header.Name == "Host"))
        {
            await ApiDocument.CheckAsync(answer); // Other host names are refused before the API.
        }

        return answer;
    }

    public static string ETagOf(HttpResponseMessage answer) =>
        answer.Headers.ETag is EntityTagHeaderValue tag ? tag.Tag : "";

    public static string HeaderOf(HttpResponseMessage answer, string name) =>
        answer.Headers.TryGetValues(name, out var values) ? values.Single() : "";

    public static void Need() => Skip.For(PostgresBinaries.SkipReason);
}

/// <summary>Tests that share the cluster. They run one after the other, because some of them stop servers.</summary>
[CollectionDefinition(Name)]
#pragma warning disable CA1711 // A collection in xunit's sense.
public sealed class SiloCollection : ICollectionFixture<SiloFixture>
#pragma warning restore CA1711
{
    public const string Name = "silo";
}
