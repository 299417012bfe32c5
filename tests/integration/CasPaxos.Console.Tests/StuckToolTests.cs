using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Providers;
using Orleans.Streams;

namespace CasPaxos.Console.Tests;

/// <summary>An operator finds a stuck consumer, and gets it going again.</summary>
[Trait("Category", "Slow")]
public sealed class StuckToolTests
{
    /// <summary>The labels of the metrics of streams.</summary>
    internal static readonly string[] Labels = ["provider", "queue"];

    private const string Provider = "operated";

    [Fact]
    public async Task A_stuck_consumer_is_shown_skipped_and_moved_with_the_command_line_and_the_console()
    {
        await using var app = await OperatedApplication.StartAsync(AddStreams);
        var admin = app.Services.GetRequiredKeyedService<StreamAdmin>(Provider);
        var stream = app.Client.GetStreamProvider(Provider).GetStream<string>("orders", "<ada>");
        var received = new ConcurrentQueue<string>();
        await stream.SubscribeAsync((text, _) =>
            text is "good" ? Task.Run(() => received.Enqueue(text)) : throw new FormatException($"<b>{text}</b>"));
        await Task.WhenAll([.. "a b c d e good".Split(' ').Select(text => stream.OnNextAsync(text))]);
        var id = await StuckAtAsync(0);

        var listed = JsonNode.Parse(await app.RunAsync(0, "streams", "stuck", "--json"))!["consumers"]![0]!;
        Assert.Equal((id, "FormatException: <b>a</b>"), ((string)listed["id"]!, (string)listed["error"]!));
        Assert.Equal(1, Measure(app.Services, "caspaxos.stream.stuck_consumers"));
        Assert.True(Measure(app.Services, "caspaxos.stream.stuck_time") >= 5);
        Assert.Contains("not the id", await app.RunAsync(1, "streams", "skip", "0-1"));
        Assert.Contains("No stuck consumer", await app.RunAsync(3, "streams", "skip", "0-c000000000000"));
        Assert.Contains("from 0 to 6", await app.RunAsync(1, "streams", "move", id, "--to", "7"));
        Assert.Contains("--accept-loss", await app.RunAsync(2, "streams", "move", id, "--to", "2"));
        Assert.Contains("skip 0", await app.RunAsync(0, "streams", "skip", id));
        await StuckAtAsync(1);
        await app.RunAsync(0, "streams", "move", id, "--to", "2", "--accept-loss");
        await StuckAtAsync(2);

        var list = await app.Browser.GetStringAsync("streams");
        Assert.Contains("&lt;b&gt;c&lt;/b&gt;", list, StringComparison.Ordinal);
        var page = await app.Browser.GetStringAsync(OperatedApplication.Find(list, "consumer"));
        Assert.Equal(HttpStatusCode.BadRequest, await app.SubmitAsync(page, "move", ("position", "-1")));
        Assert.Equal(HttpStatusCode.Conflict, await app.SubmitAsync(page, "move", ("position", "end")));
        Assert.Equal(HttpStatusCode.OK, await app.SubmitAsync(page, "skip"));
        await StuckAtAsync(3);
        Assert.Equal(HttpStatusCode.OK, await app.SubmitAsync(page, "move", ("position", "5"), ("loss", "accepted")));

        await Eventually.HoldsAsync(async () => await admin.GetQueuesAsync() is [{ Lag: 0 }]);
        Assert.Equal(["good"], received);
        Assert.Equal(["0-0", "0-2"], await admin.ListDeadLettersAsync().Select(one => one.Id).ToListAsync());

        async Task<string> StuckAtAsync(long position) => (await Eventually.ReachedAsync(
            async () => await admin.ListStuckConsumersAsync().FirstOrDefaultAsync(),
            stuck => stuck?.Position == position))!.Id;
    }

    private static void AddStreams(ISiloBuilder silo) =>
        silo.AddCasPaxosStreams(Provider, static streams => streams.Queues = 1, static orleans =>
        {
            orleans.ConfigureBackoffProvider(static (_, _) => (IMessageDeliveryBackoffProvider)new ShortBackoff());
            orleans.ConfigurePullingAgent(static agents =>
                agents.Configure(static options => options.MaxEventDeliveryTime = TimeSpan.FromHours(1)));
        });

    private static double Measure(IServiceProvider silo, string name)
    {
        var measured = Assert.Single(HostMetrics.Observe(name, silo));
        Assert.Equal(Labels, measured.Tags.Select(static tag => tag.Key));
        Assert.Equal(Provider, measured["provider"]);
        return measured.Value;
    }

    private sealed class ShortBackoff : IMessageDeliveryBackoffProvider
    {
        public TimeSpan Next(int attempt) => TimeSpan.FromMilliseconds(200);
    }
}
