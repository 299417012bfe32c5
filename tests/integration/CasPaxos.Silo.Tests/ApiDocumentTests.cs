using System.Net.Sockets;
using System.Text;
using CasPaxos.Orleans;

namespace CasPaxos.Silo.Tests;

/// <summary>The OpenAPI document describes the API completely, and nothing else.</summary>
[Collection(SiloCollection.Name)]
public sealed class ApiDocumentTests(SiloFixture silo)
{
    /// <summary>Answers that other tests cause, by a missing token, slots that are down, or a busy silo.</summary>
    private static readonly string[] Elsewhere = ["401", "429", "503", "504"];

    /// <summary>One request for each answer. The fixture checks the answers against the document.</summary>
    private static readonly string[] Tour =
    [
        "GET /registers 200", "GET /registers?limit=0 400", "HEAD /registers 200", "HEAD /registers?limit=0 400",
        "OPTIONS /registers 204",
        "PUT /registers/KEY 201", "PUT /registers/KEY 204", "GET /registers/KEY 200", "HEAD /registers/KEY 200",
        "GET /registers/KEY 304 If-None-Match: *", "HEAD /registers/KEY 304 If-None-Match: *",
        "GET /registers/KEY 412 If-Match: \"1-00000000000000000000000000000001\"",
        "HEAD /registers/KEY 412 If-Match: \"1-00000000000000000000000000000001\"",
        "PUT /registers/KEY 412 If-None-Match: *",
        "DELETE /registers/KEY 412 If-Match: \"1-00000000000000000000000000000001\"",
        "GET /registers/KEY/none 404", "HEAD /registers/KEY/none 404", "DELETE /registers/KEY/none 404",
        "GET /registers/KEY?read=it 400", "HEAD /registers/KEY?read=it 400", "PUT /registers/KEY?read=it 400",
        "DELETE /registers/KEY?read=it 400", "OPTIONS /registers/KEY 204",
        "PUT /registers/KEY 413 LARGE", "PUT /registers/KEY 415 Content-Encoding: gzip",
        "PUT /registers/KEY 428 Operation-Id: ID", "DELETE /registers/KEY 428 Operation-Id: ID",
        "POST /registers/KEY/increment 428 Operation-Id: ID", "POST /registers/KEY/append 428 Operation-Id: ID",
        "PUT /registers/KEY/ids 201 REPEATED", "PUT /registers/KEY/ids 422 REPEATED CHANGED",
        "DELETE /registers/KEY/ids 422 REPEATED", "POST /registers/KEY/ids/increment 422 REPEATED",
        "POST /registers/KEY/ids/append 422 REPEATED",
        "POST /registers/KEY/n/increment 200", "POST /registers/KEY/n/increment?to=1 400",
        "POST /registers/KEY/a/append 201", "POST /registers/KEY/a/append 204", "POST /registers/KEY/a/append?to=1 400",
        "POST /registers/KEY/a/append 413 LARGE", "POST /registers/KEY/a/append 415 Content-Encoding: gzip",
        "POST /registers/KEY/a/append 409 FULL", "POST /registers/KEY/a/increment 409",
        "DELETE /registers/KEY 204",
        "POST /registers/KEY/fence 204 Fencing-Token: 2@a",
        "POST /registers/KEY/fence 409 Fencing-Token: 1@a",
        "POST /registers/KEY/fence 400 Fencing-Token: a",
        "POST /registers/KEY/fence 428 Operation-Id: ID",
        "POST /registers/KEY/ids/fence 422 REPEATED",
        "PUT /registers/KEY 409",
        "DELETE /registers/KEY 409",
        "PUT /registers/KEY/t?ttl=1h 201", "GET /registers/KEY/t 200", "HEAD /registers/KEY/t 200",
        "DELETE /registers?prefix=KEY/&dryRun=true 200", "GET /registers/KEY/t 200",
        "POST /registers/KEY/t/fence 204 Fencing-Token: 2@a", "DELETE /registers?prefix=KEY/ 409",
        "GET /registers/KEY/a 404", "DELETE /registers?prefix=KEY/ 200 Fencing-Token: 2@a", "GET /registers/KEY/t 404",
        "DELETE /registers 400",
        "GET /health/live 200", "HEAD /health/live 200", "GET /health/ready 200", "HEAD /health/ready 200",
        "GET /openapi.json 200", "HEAD /openapi.json 200",
    ];

    [Fact]
    public async Task Every_answer_of_the_document_can_be_had_and_is_as_it_says()
    {
        SiloFixture.Need();
        var (key, id) = ($"tour/{Guid.NewGuid():n}", Guid.NewGuid().ToString());

        foreach (var step in Tour)
        {
            using var answer = await TakeAsync(step.Replace("KEY", key).Replace("ID", id), id);
            Assert.True(
                step.Split(' ')[2] == $"{(int)answer.StatusCode}",
                $"{step}: {answer.StatusCode} {await answer.Content.ReadAsStringAsync()}");
            Assert.Equal("no-cache", answer.Headers.CacheControl?.ToString());
        }

        foreach (var method in (HttpMethod[])[HttpMethod.Get, HttpMethod.Head])
        {
            // The answer is no while a database of an earlier test returns, or while the machine is busy.
            await Testing.Eventually.HoldsAsync(async () =>
            {
                using var answer = await silo.SendAsync(method, "health/may-stop");
                return answer.IsSuccessStatusCode;
            });
        }

        var reserved = ReservedKeys.Prefixes[0];
        foreach (var described in ApiDocument.Described.Where(one => one.EndsWith(" 403", StringComparison.Ordinal)))
        {
            var path = described.Split(' ')[1].Replace("{key}", $"{reserved}x");
            using var answer = await silo.SendAsync(
                new HttpMethod(described.Split(' ')[0]), path, headers: ("Origin", "https://elsewhere.example"));
        }

        // ClusterApiTests has the requests for members, and CoordinationApiTests those for locks.
        var missing = ApiDocument.Described.Except(ApiDocument.Seen.Keys)
            .Where(one => !one.Contains(" /cluster") && !one.Contains(" /locks"))
            .Where(one => !Elsewhere.Contains(one.Split(' ')[2]) && !one.EndsWith(" 501", StringComparison.Ordinal));
        Assert.Equal([], missing);
    }

    /// <summary>HTTP clients never send this, so the test writes the request itself.</summary>
    [Fact]
    public async Task A_transfer_encoding_that_the_server_does_not_undo_is_refused()
    {
        SiloFixture.Need();
        var url = silo.Silos.HttpUrls[0];
        using var client = new TcpClient();
        await client.ConnectAsync(url.Host, url.Port);
        var stream = client.GetStream();

        await stream.WriteAsync(Encoding.ASCII.GetBytes(
            $"PUT /registers/transfer HTTP/1.1\r\nHost: {url.Authority}\r\nConnection: close\r\n" +
            "Transfer-Encoding: gzip, chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n"));
        var answer = await new StreamReader(stream).ReadToEndAsync();
        using var read = await silo.SendAsync(HttpMethod.Get, "registers/transfer");

        Assert.StartsWith("HTTP/1.1 501", answer, StringComparison.Ordinal);
        Assert.Equal(404, (int)read.StatusCode);
    }

    private Task<HttpResponseMessage> TakeAsync(string step, string id)
    {
        var parts = step.Split(' ', 4);
        var rest = parts.Length > 3 ? parts[3] : "";
        var method = new HttpMethod(parts[0]);
        var body = rest switch
        {
            "LARGE" => new byte[SiloFixture.ValueBytesMax + 1],
            "FULL" => new byte[SiloFixture.ValueBytesMax],
            _ when parts[0] == "PUT" || parts[1].Contains("/append", StringComparison.Ordinal) =>
                Encoding.ASCII.GetBytes(rest.Length > 0 ? rest : "x"),
            _ => null,
        };
        (string, string)[] headers = rest.StartsWith("REPEATED", StringComparison.Ordinal)
            ? [("Operation-Id", id), ("Operation-Since", "absent")]
            : rest.Split(": ") is [var name, var value] ? [(name, value)] : [];
        var needsToken = parts[1].EndsWith("/fence", StringComparison.Ordinal) && headers[0].Item1 != "Fencing-Token";
        headers = needsToken ? [.. headers, ("Fencing-Token", "2@a")] : headers;
        return silo.SendAsync(method, parts[1], body, headers: headers);
    }
}
