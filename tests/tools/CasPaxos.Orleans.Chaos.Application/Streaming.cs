using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>
/// Streams of numbers. The requests are "publish STREAM NUMBER...", "subscribe STREAM READER", "letters", which lists
/// the numbers in dead letters, and "resend NUMBER...", which has the letters with these numbers published again.
/// </summary>
internal sealed class Streaming : IFeature
{
    public const string Namespace = "numbered";

    public void Configure(ISiloBuilder silo) => silo.AddCasPaxosStreams(
        Features.Streams,
        Defaults.Or<CasPaxosStreamOptions>(
            static streams => (streams.Queues, streams.PublishTimeout) = (4, TimeSpan.FromSeconds(6))),
        static orleans => orleans.ConfigurePullingAgent(
            static agent => agent.Configure(Defaults.Or<StreamPullingAgentOptions>(Timeouts.Shorten))));

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        if (words[0] is "letters" or "resend")
        {
            return await ListAsync(services.GetRequiredKeyedService<StreamAdmin>(Features.Streams), words[1..]);
        }

        var client = services.GetRequiredService<IClusterClient>();
        await (words[0] == "publish"
            ? client.GetStreamProvider(Features.Streams).GetStream<long>(Namespace, words[1])
                .OnNextBatchAsync([.. words[2..].Select(Features.Parse)])
            : client.GetGrain<ISubscriberGrain>($"{words[2]} {words[1]}").SubscribeAsync());
        return "";
    }

    private static async Task<string> ListAsync(StreamAdmin admin, string[] resent)
    {
        var numbers = await Task.WhenAll((await admin.ListDeadLettersAsync().ToListAsync()).Select(async letter =>
        {
            var events = await admin.ReadDeadLetterAsync(letter.Id);
            await (events.Any(one => resent.Contains($"{one}")) ? admin.ResendAsync(letter.Id) : Task.CompletedTask);
            return events;
        }));
        return string.Join(' ', numbers.SelectMany(static events => events));
    }
}

/// <summary>The consumers that each stream can have.</summary>
public static class Readers
{
    public const string Implicit = "implicit";
    public const string Explicit = "explicit";

    /// <summary>An explicit subscriber that begins with the oldest event.</summary>
    public const string Replay = "replay";
}

public interface IImplicitGrain : IGrainWithStringKey;

/// <summary>Keeps no token, so that only the provider's checkpoint stands between a crash and a gap.</summary>
[ImplicitStreamSubscription(Streaming.Namespace)]
public sealed class ImplicitGrain(
    Reporter reporter, ILocalSiloDetails silo, [PersistentState("last")] IPersistentState<long> last)
    : Grain, IImplicitGrain, IStreamSubscriptionObserver
{
    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (await reporter.TellAsync(Features.Streams, this.GetPrimaryKeyString()) == Reporter.Leave)
        {
            throw new InvalidDataException("The campaign does not let this consumer activate.");
        }
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<long>().ResumeAsync((number, _) => ConsumeAsync(number));

    private async Task ConsumeAsync(long number)
    {
        // So an outage stops the consumer, even if it is on the silo of its queue.
        last.State = number;
        await last.WriteStateAsync();
        var answer = await reporter.TellAsync(
            Features.Streams, $"{this.GetPrimaryKeyString()} {Readers.Implicit} {number} {silo.ClusterId}");
        if (answer == Reporter.Leave)
        {
            DeactivateOnIdle();
        }

        await (answer switch
        {
            Reporter.Throw or Reporter.Leave =>
                throw new InvalidDataException("The campaign has broken this consumer."),
            Reporter.Linger => Task.Delay(300),
            _ => Task.CompletedTask,
        });
    }
}

/// <summary>Its key is one of <see cref="Readers"/> and the key of a stream.</summary>
public interface ISubscriberGrain : IGrainWithStringKey
{
    Task SubscribeAsync();
}

public sealed class SubscriberGrain(Reporter reporter, ILocalSiloDetails silo) : Grain, ISubscriberGrain
{
    private string Reader => this.GetPrimaryKeyString().Split(' ')[0];

    private string Key => this.GetPrimaryKeyString().Split(' ')[1];

    private IAsyncStream<long> Stream =>
        this.GetStreamProvider(Features.Streams).GetStream<long>(Streaming.Namespace, Key);

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        foreach (var handle in await Stream.GetAllSubscriptionHandles())
        {
            await handle.ResumeAsync(ConsumeAsync);
        }
    }

    public async Task SubscribeAsync()
    {
        // An earlier call may have failed half way.
        foreach (var handle in await Stream.GetAllSubscriptionHandles())
        {
            await handle.UnsubscribeAsync();
        }

        await (Reader == Readers.Replay
            ? Stream.SubscribeAsync(ConsumeAsync, new EventSequenceTokenV2(0))
            : Stream.SubscribeAsync(ConsumeAsync));
    }

    private Task ConsumeAsync(long number, StreamSequenceToken? token) =>
        reporter.TellAsync(Features.Streams, $"{Key} {Reader} {number} {silo.ClusterId}");
}
