using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace CasPaxos.Silo.Tests;

/// <summary>
/// Checks answers against the OpenAPI document: the API must do nothing that the document does not say.
/// </summary>
internal static class ApiDocument
{
    private const string Register = "/registers/{key}";

    /// <summary>Headers that belong to HTTP itself.</summary>
    private static readonly string[] Framing =
        ["Connection", "Content-Length", "Content-Type", "Date", "Transfer-Encoding"];

    private static readonly JsonNode Document = JsonNode.Parse(ApiDescription.Open())!;

    /// <summary>The kinds of answers that were seen so far, for example "PUT /registers/{key} 201".</summary>
    public static ConcurrentDictionary<string, bool> Seen { get; } = new();

    /// <summary>All answers that the document describes, in the same form.</summary>
    public static IEnumerable<string> Described =>
        from path in Document["paths"]!.AsObject()
        from method in path.Value!.AsObject()
        where method.Key != "parameters"
        from response in method.Value!["responses"]!.AsObject()
        select $"{method.Key.ToUpperInvariant()} {path.Key} {response.Key}";

    /// <summary>Checks an answer against the document.</summary>
    public static async Task CheckAsync(HttpResponseMessage answer)
    {
        var method = answer.RequestMessage!.Method.Method;
        var path = TemplateOf(method, answer.RequestMessage.RequestUri!.AbsolutePath);
        var status = (int)answer.StatusCode;
        if (Document["paths"]![path]?[method.ToLowerInvariant()] is not { } operation)
        {
            Assert.True(
                answer.StatusCode is HttpStatusCode.MethodNotAllowed or HttpStatusCode.NotFound
                    or HttpStatusCode.BadRequest,
                $"{method} {path} is not in the document, and answered {status}.");
            return;
        }

        var what = $"{method} {path} {status}";
        var response = Resolve(operation["responses"]![$"{status}"]);
        Assert.True(response is not null, $"{what} is not in the document.");
        Seen[what] = true;
        var headers = answer.Headers.Concat(answer.Content.Headers).Select(header => header.Key).Except(Framing);
        Assert.All(headers, header => Assert.True(
            response["headers"]?[header] is not null, $"{what}: the document lacks the header {header}."));
        var body = await answer.Content.ReadAsByteArrayAsync();
        if (body.Length > 0)
        {
            var type = answer.Content.Headers.ContentType?.MediaType;
            var content = response["content"]?[type ?? "none"];
            Assert.True(content is not null, $"{what}: the document lacks the content type {type}.");
            CheckNames(what, type, Resolve(content["schema"])!, body);
        }
    }

    private static void CheckNames(string what, string? type, JsonNode schema, byte[] body)
    {
        if (type != "application/json" || schema["properties"] is not JsonObject properties)
        {
            return;
        }

        using var json = JsonDocument.Parse(body);
        var names = json.RootElement.EnumerateObject().Select(property => property.Name).ToList();
        Assert.Equal([], names.Where(name => !properties.ContainsKey(name)).Select(name => $"{what}: {name}"));
        Assert.Equal([], schema["required"]!.AsArray().Select(name => (string)name!).Except(names));
    }

    private static string TemplateOf(string method, string path) =>
        path.StartsWith("/cluster/members/", StringComparison.Ordinal) ? "/cluster/members/{slot}"
        : path.StartsWith("/locks/", StringComparison.Ordinal) ? "/locks/{name}"
        : !path.StartsWith("/registers/", StringComparison.Ordinal) ? path
        : method != "POST" ? Register
        : $"{Register}/{path.Split('/')[^1]}";

    private static JsonNode? Resolve(JsonNode? node)
    {
        if (node?["$ref"] is not { } reference)
        {
            return node;
        }

        var found = Document;
        foreach (var part in ((string)reference!).Split('/')[1..])
        {
            found = found[part] ?? throw new InvalidOperationException($"{reference} leads nowhere.");
        }

        return found;
    }
}
