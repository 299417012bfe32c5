using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace CasPaxos.Console.Tests;

/// <summary>An operator handles the dead letters of an application on PostgreSQL.</summary>
[Trait("Category", "Slow")]
public sealed class StreamToolTests
{
    private const string Reader = "a-token-of-a-reader-that-is-only-a-test";

    private readonly ConcurrentQueue<string> _received = [];
    private volatile bool _isMended;

    [Fact]
    public async Task Dead_letters_are_shown_resent_and_discarded_with_the_console_and_the_command_line()
    {
        await using var app = await OperatedApplication.StartAsync(AddStreams);
        var stream = app.Client.GetStreamProvider("events").GetStream<string>("orders", "<ada>");
        await stream.SubscribeAsync((text, _) =>
            _isMended ? Task.Run(() => _received.Enqueue(text)) : throw new FormatException($"<b>{text}</b>\nis bad"));
        await Task.WhenAll(stream.OnNextAsync("a"), stream.OnNextAsync("b"), stream.OnNextAsync("c"));
        await app.Postgres.Servers[1].KillAsync();
        var admin = app.Services.GetRequiredKeyedService<StreamAdmin>("events");
        await Eventually.HoldsAsync(async () => await admin.GetQueuesAsync() is [{ DeadLetters: 3, Lag: 0 }]);
        _isMended = true;

        var listed = JsonNode.Parse(await RunAsync(app, 0, "dead-letters", "--json"))!["deadLetters"]!.AsArray();
        Assert.Equal(["0-0", "0-1", "0-2"], listed.Select(static letter => (string)letter!["id"]!));
        Assert.Equal("FormatException: <b>a</b>\nis bad", (string)listed[0]!["error"]!);
        Assert.Matches(@"events\s+0\s+0\s+0\s+\d+\s+3", await RunAsync(app, 0, "show"));
        Assert.Contains("events", await RunAsync(app, 3, "resend", "--all", "--provider", "other"));
        Assert.Contains("1 deleted, 1 not found", await RunAsync(app, 3, "discard", "0-1", "0-9"));

        var reader = await app.Silo.SignInAsync(Reader);
        Assert.Equal(HttpStatusCode.Forbidden, (await reader.GetAsync("streams")).StatusCode);
        var page = await app.Browser.GetStringAsync("streams");
        Assert.Contains("orders/&lt;ada&gt;", page, StringComparison.Ordinal);
        var form = Regex.Match(page, "action=\"(resend[^\"]*)\".*?value=\"([^\"]*)\"", RegexOptions.Singleline).Groups;
        using var proof = new FormUrlEncodedContent([new("proof", form[2].Value)]);
        (await app.Browser.PostAsync(WebUtility.HtmlDecode(form[1].Value), proof)).EnsureSuccessStatusCode();
        await Eventually.HoldsAsync(async () => await admin.GetQueuesAsync() is [{ DeadLetters: 1 }]);
        await RunAsync(app, 0, "resend", "--all");

        await Eventually.HoldsAsync(async () => await admin.GetQueuesAsync() is [{ DeadLetters: 0, Lag: 0 }]);
        Assert.Equal(["a", "c"], _received);
    }

    private static void AddStreams(ISiloBuilder silo) => silo
        .Configure<CasPaxosOptions>(static options =>
            options.Access.Add(new() { Name = "bob", Token = Reader, Rights = AccessRights.Read }))
        .AddCasPaxosStreams(
            "events",
            static streams => streams.Queues = 1,
            static orleans => orleans.ConfigurePullingAgent(static agents =>
                agents.Configure(static options => options.MaxEventDeliveryTime = TimeSpan.FromSeconds(0.5))));

    private static Task<string> RunAsync(OperatedApplication app, int exitCode, params string[] arguments) =>
        app.RunAsync(exitCode, ["streams", .. arguments]);
}
