using System.Collections.Concurrent;
using System.Globalization;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Each stream has a producer that numbers its events, and repeats each until it is acknowledged. A consumer may see a
/// number again, but must never skip one. In the end, a replay must show the same.
/// </summary>
internal sealed class StreamWorkload : IWorkload
{
    public const string Provider = "streams";

    private const int Streams = 12;
    private const int BatchMax = 4;

    /// <summary>By the key of a stream, the number of its events.</summary>
    private readonly ConcurrentDictionary<string, int> _acknowledged = [];

    /// <summary>By reader and key, the number of events that were seen without a gap.</summary>
    private readonly ConcurrentDictionary<string, int> _seen = [];
    private readonly ConcurrentQueue<string> _problems = [];
    private Dictionary<string, int> _backedUp = [];
    private int _repeated;
    private int _life;

    public string Name => Provider;

    public void Configure(ISiloBuilder silo) => silo.AddCasPaxosStreams(Provider, static streams => streams.Queues = 4);

    public async Task<string> AnswerAsync(IServiceProvider services, string request)
    {
        var (words, client) = (request.Split(' '), services.GetRequiredService<IClusterClient>());
        var stream = client.GetStreamProvider(Provider).GetStream<int>(NumberedGrain.Namespace, words[1]);
        await (words[0] == "publish"
            ? stream.OnNextBatchAsync(words[2..].Select(Parse))
            : client.GetGrain<IReplayGrain>($"{words[2]} {words[1]}").ReplayAsync());
        return "";
    }

    public void Observe(string text)
    {
        var (reader, number) = (text[..text.LastIndexOf(' ')], Parse(text[text.LastIndexOf(' ')..]));
        lock (_problems)
        {
            var expected = _seen.GetValueOrDefault(reader);
            _repeated += number < expected ? 1 : 0;
            _seen[reader] = Math.Max(expected, number + 1);
            if (number > expected)
            {
                _problems.Enqueue($"'{reader}' got event {number} before event {expected}");
            }
        }
    }

    public Task RunAsync(Silos silos, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, Streams).Select(async stream =>
        {
            var key = $"{_life}-{stream}";
            for (var next = 0; !stop.IsCancellationRequested; await Task.Delay(50, CancellationToken.None))
            {
                var count = 1 + (next % BatchMax);
                await silos.InsistAsync($"publish {key} {string.Join(' ', Enumerable.Range(next, count))}");
                _acknowledged[key] = next += count;
            }
        }));

    public void OnBackup() => _backedUp = new(_acknowledged);

    public void OnRestored()
    {
        _life++;
        foreach (var key in _acknowledged.Keys)
        {
            _acknowledged[key] = _backedUp.GetValueOrDefault(key);
        }
    }

    public async Task<string> CheckAsync(Silos silos)
    {
        await WaitForAsync(NumberedGrain.Reader);
        var replay = $"replay-{_life}";
        await Task.WhenAll(_acknowledged.Keys.Select(key => silos.InsistAsync($"replay {key} {replay}")));
        await WaitForAsync(replay);
        return $"{_acknowledged.Values.Sum():N0} acknowledged events were delivered and replayed in order. " +
            $"{_repeated:N0} deliveries so far were repetitions.";
    }

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    private async Task WaitForAsync(string reader)
    {
        await Eventually.ReachedAsync(
            () => Task.FromResult(string.Join(", ", _acknowledged
                .Where(stream => _seen.GetValueOrDefault($"{reader} {stream.Key}") < stream.Value)
                .Select(stream => $"'{reader} {stream.Key}' lacks some of {stream.Value} events"))),
            missing => missing.Length == 0 || !_problems.IsEmpty);
        Expect.That(_problems.IsEmpty, string.Join('\n', _problems.Take(20)));
    }
}

public interface INumberedGrain : IGrainWithStringKey;

/// <summary>Keeps no token, so that only the provider's checkpoint stands between a crash and a gap.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class NumberedGrain(Witness witness) : Grain, INumberedGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "numbered";
    public const string Reader = "live";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(
        (number, _) => witness.TellAsync(StreamWorkload.Provider, $"{Reader} {this.GetPrimaryKeyString()} {number}"));
}

/// <summary>Its key is the name of a reader and the key of a stream.</summary>
public interface IReplayGrain : IGrainWithStringKey
{
    Task ReplayAsync();
}

public sealed class ReplayGrain(Witness witness) : Grain, IReplayGrain
{
    public async Task ReplayAsync()
    {
        var key = this.GetPrimaryKeyString();
        await this.GetStreamProvider(StreamWorkload.Provider).GetStream<int>(NumberedGrain.Namespace, key.Split(' ')[1])
            .SubscribeAsync(
                (number, _) => witness.TellAsync(StreamWorkload.Provider, $"{key} {number}"),
                new global::Orleans.Providers.Streams.Common.EventSequenceTokenV2(0));
    }
}
