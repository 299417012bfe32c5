using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>The rights of callers of the HTTP API by the rules in <c>CasPaxos:Access</c>.</summary>
[Collection(SiloCollection.Name)]
public sealed class AccessTests(SiloFixture silo)
{
    /// <summary>The silo of the shared cluster that has rules.</summary>
    private const int Guarded = 2;

    private const string Reader = "reader-0123456789abcdef0123456789abcdef";
    internal const string Writer = "writer-0123456789abcdef0123456789abcdef";
    internal const string Operator = "operator-0123456789abcdef0123456789abcdef";

    public static IReadOnlyDictionary<string, string> Rules { get; } = new Dictionary<string, string>
    {
        ["CasPaxos:Access:0:Name"] = "tests",
        ["CasPaxos:Access:0:Token"] = SiloFixture.Token,
        ["CasPaxos:Access:0:Rights"] = "Write, Admin",
        ["CasPaxos:Access:1:Name"] = "reader",
        ["CasPaxos:Access:1:Token"] = Reader,
        ["CasPaxos:Access:1:Prefix"] = "shop/",
        ["CasPaxos:Access:1:Rights"] = "Read",
        ["CasPaxos:Access:2:Name"] = "writer",
        ["CasPaxos:Access:2:Token"] = Writer,
        ["CasPaxos:Access:2:Prefix"] = "shop/",
        ["CasPaxos:Access:2:Rights"] = "Write",
        ["CasPaxos:Access:3:Name"] = "operator",
        ["CasPaxos:Access:3:Token"] = Operator,
        ["CasPaxos:Access:3:Rights"] = "Admin",
    };

    [Theory]
    [InlineData(Reader, "shop/", true, false)]
    [InlineData(Reader, "other/", false, false)]
    [InlineData(Writer, "shop/", true, true)]
    [InlineData(Writer, "other/", false, false)]
    [InlineData(Operator, "shop/", false, false)]
    public async Task A_token_is_good_for_its_prefix_and_rights(string token, string prefix, bool reads, bool writes)
    {
        SiloFixture.Need();
        var path = $"registers/{prefix}{Guid.NewGuid():n}";

        using var get = await SendAsync(HttpMethod.Get, path, token);
        using var sealedGet = await SendAsync(HttpMethod.Get, $"{path}?read=sealed", token);
        using var stale = await SendAsync(HttpMethod.Get, $"{path}?stale=true", token);
        using var list = await SendAsync(HttpMethod.Get, $"registers?prefix={prefix}", token);
        using var listAll = await SendAsync(HttpMethod.Get, "registers", token);
        using var put = await SendAsync(HttpMethod.Put, path, token, [1]);
        using var append = await SendAsync(HttpMethod.Post, $"{path}/append", token, [1]);
        using var delete = await SendAsync(HttpMethod.Delete, path, token);
        var many = path.Replace("registers/", "registers?prefix=", StringComparison.Ordinal);
        using var dryRun = await SendAsync(HttpMethod.Delete, $"{many}&dryRun=true", token);
        using var deleteMany = await SendAsync(HttpMethod.Delete, many, token);

        Assert.All([get, sealedGet, stale, list, dryRun], answer => Assert.Equal(reads, !IsForbidden(answer)));
        Assert.All([put, append, delete, deleteMany], answer => Assert.Equal(writes, !IsForbidden(answer)));
        Assert.True(IsForbidden(listAll));
    }

    [Fact]
    public async Task Readiness_has_details_for_operators_a_summary_for_callers_and_a_word_for_strangers()
    {
        SiloFixture.Need();

        using var full = await SendAsync(HttpMethod.Get, "health/ready", Operator);
        using var some = await SendAsync(HttpMethod.Get, "health/ready", Reader);
        using var none = await Eventually.ReachedAsync( // A stall of two seconds makes a silo unready for a moment.
            () => silo.SendAsync(HttpMethod.Get, "health/ready", silo: Guarded),
            static answer => answer.IsSuccessStatusCode);

        Assert.Contains("\"slots\"", await full.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Contains("\"slots\"", await some.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal("""{"ready":true}""", await none.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Changes_and_refusals_are_in_the_log_of_the_silo()
    {
        SiloFixture.Need();
        var key = $"shop/{Guid.NewGuid():n}";

        using var put = await SendAsync(HttpMethod.Put, $"registers/{key}", Writer, "a secret value"u8.ToArray());
        using var refused = await SendAsync(HttpMethod.Delete, $"registers/{key}", Reader);
        using var reserved = await SendAsync(HttpMethod.Get, $"registers/membership/{key}", SiloFixture.Token);

        string[] expected =
        [
            $"writer requested Put of '{key}': Applied. Operation ",
            $"reader was refused DELETE of '{key}', from 127.0.0.1",
            $"tests was refused GET of 'membership/{key}', from 127.0.0.1",
        ];
        var log = await Eventually.ReachedAsync(
            () => Task.FromResult(silo.Silos.Silos[Guarded].ReadLog()),
            text => Array.TrueForAll(expected, line => text.Contains(line, StringComparison.Ordinal)));
        Assert.Contains("CasPaxos.Audit[7001]", log, StringComparison.Ordinal);
        Assert.DoesNotContain("a secret value", log, StringComparison.Ordinal);
        Assert.DoesNotContain("0123456789abcdef", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_guesses_is_told_to_wait_and_a_right_token_from_the_same_address_is_not()
    {
        SiloFixture.Need();
        using var guesser = From("127.0.0.2");

        var answers = new List<HttpStatusCode>();
        for (var i = 0; i < 1_000 && answers.LastOrDefault() != HttpStatusCode.TooManyRequests; i++)
        {
            answers.Add(await AskAsync(guesser, $"a-guess-of-at-least-32-characters-{i}"));
        }

        Assert.Equal(HttpStatusCode.Unauthorized, answers[0]);
        Assert.Equal(HttpStatusCode.TooManyRequests, answers[^1]);
        Assert.Equal(HttpStatusCode.NotFound, await AskAsync(guesser, Reader));
        using var other = From("127.0.0.3");
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(other, "a-guess-of-at-least-32-characters"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Without_a_quorum_no_answer_of_the_HTTP_API_says_where_databases_and_silos_are()
    {
        SiloFixture.Need();
        var hidden = new Regex(string.Join('|', (string[])
        [
            "postgres", "Npgsql", "SQLSTATE", "Socket", "refused", "127\\.0\\.0\\.1",
            .. silo.Postgres.Servers.Select(server => $"\\b{server.Port}\\b"),
            .. silo.Postgres.Cluster.Configuration.Incarnations.Select(incarnation => $"{incarnation}"),
        ]));
        const int At = SiloFixture.Impatient;
        await Task.WhenAll(silo.Postgres.Servers.Skip(1).Select(server => server.KillAsync()));
        try
        {
            var texts = new List<string>();
            await Eventually.HoldsAsync(async () =>
            {
                using var put = await silo.SendAsync(HttpMethod.Put, "registers/no-quorum", [1], At);
                using var get = await silo.SendAsync(HttpMethod.Get, "registers/no-quorum-either", silo: At);
                using var list = await silo.SendAsync(HttpMethod.Get, "registers", silo: At);
                using var ready = await silo.SendAsync(HttpMethod.Get, "health/ready", silo: At);
                foreach (var answer in (HttpResponseMessage[])[put, get, list, ready])
                {
                    texts.Add($"{answer.Headers}{await answer.Content.ReadAsStringAsync()}");
                }

                return Array.TrueForAll(
                    [get, list, ready], answer => answer.StatusCode == HttpStatusCode.ServiceUnavailable);
            });

            Assert.All(texts, text => Assert.DoesNotMatch(hidden, text));
            Assert.Contains(texts, text => text.Contains("Replica 1", StringComparison.Ordinal));
        }
        finally
        {
            await Task.WhenAll(silo.Postgres.Servers.Skip(1).Select(server => server.RestartAsync()));
            await Task.WhenAll(silo.Silos.Silos.Select(each => each.WaitUntilReadyAsync()));
        }
    }

    private static bool IsForbidden(HttpResponseMessage answer) => answer.StatusCode == HttpStatusCode.Forbidden;

    private Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, string token, byte[]? body = null) =>
        silo.SendAsync(method, path, body, Guarded, ("Authorization", $"Bearer {token}"));

    private async Task<HttpStatusCode> AskAsync(HttpClient http, string token)
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Get, new Uri(silo.Silos.HttpUrls[Guarded], "registers/shop/absent"));
        request.Headers.Authorization = new("Bearer", token);
        using var answer = await http.SendAsync(request);
        return answer.StatusCode;
    }

    /// <summary>Makes a client with another loopback address, which a silo takes for another machine.</summary>
    private static HttpClient From(string address) => new(new SocketsHttpHandler
    {
        ConnectCallback = async (context, cancellationToken) =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            socket.Bind(new IPEndPoint(IPAddress.Parse(address), 0));
            await socket.ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        },
    });
}
