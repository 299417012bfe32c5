using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Proposers;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>The state of a grain.</summary>
[GenerateSerializer]
public sealed record TestState
{
    /// <summary>A different text for every write.</summary>
    [Id(0)]
    public string Text { get; set; } = "fresh";

    /// <summary>Makes a state large.</summary>
    [Id(1)]
    public byte[] Bytes { get; set; } = [];
}

/// <summary>Holds requests on their way to the acceptors, until the test has seen that they are there.</summary>
internal sealed class Gate(bool acceptsOnly)
{
    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<bool> _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the first request has arrived.</summary>
    public Task Arrived => _arrived.Task;

    /// <summary>Lets the requests through, or loses them.</summary>
    public void Open(bool through) => _opened.TrySetResult(through);

    public async Task PassAsync(IReadOnlyList<AcceptorCall> batch)
    {
        if (acceptsOnly && !batch.Any(call => call.Request is AcceptorRequest.Accept))
        {
            return;
        }

        _arrived.TrySetResult();
        if (!await _opened.Task)
        {
            throw new AcceptorUnavailableException("the line went dead", mayHaveTakenEffect: true);
        }
    }
}

/// <summary>An acceptor in memory that can be down or lose its answers.</summary>
internal sealed class FaultyAcceptor : IAcceptor
{
    private readonly MemoryAcceptor _inner = new();
    private readonly ConcurrentDictionary<RegisterKey, byte> _probes = new();
    private volatile bool _lost;
    private int _accepts;
    private int _requests;

    /// <summary>Requests fail before they reach the acceptor.</summary>
    public bool Down { get; set; }

    /// <summary>
    /// Every accept is lost on its way to the acceptor. The caller cannot know whether it took effect.
    /// </summary>
    public bool DropsAccepts { get; set; }

    /// <summary>All answers are lost, from the next accept on. The requests take effect.</summary>
    public bool LosesAnswers
    {
        get;
        set => (field, _lost) = (value, false);
    }

    /// <summary>How many accepts were requested.</summary>
    public int Accepts => _accepts;

    /// <summary>How many batches were sent.</summary>
    public int Requests => _requests;

    /// <summary>Holds the requests; null for none.</summary>
    public Gate? Gate { get; set; }

    /// <summary>Makes a register whose requests are not counted, and not held.</summary>
    public static RegisterKey NewProbe() => new($"probe/{Guid.NewGuid()}");

    /// <summary>True if a request for this probe was dealt with.</summary>
    public bool HasSeen(RegisterKey probe) => _probes.ContainsKey(probe);

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var probes = batch.Where(call => call.Key.Text.StartsWith("probe/", StringComparison.Ordinal)).ToList();
        try
        {
            return await AskAsync(batch, [.. batch.Except(probes)], cancellationToken);
        }
        finally
        {
            probes.ForEach(probe => _probes.TryAdd(probe.Key, 0));
        }
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        _inner.ScanAsync(request, cancellationToken);

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        _inner.ConfigureAsync(configuration, cancellationToken);

    private async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, IReadOnlyList<AcceptorCall> counted, CancellationToken cancellationToken)
    {
        if (counted.Count > 0)
        {
            Interlocked.Increment(ref _requests);
            if (Gate is { } gate)
            {
                await gate.PassAsync(batch);
            }
        }

        if (Down)
        {
            throw new AcceptorUnavailableException("it is down", mayHaveTakenEffect: false);
        }

        if (DropsAccepts && batch.Any(call => call.Request is AcceptorRequest.Accept))
        {
            throw new AcceptorUnavailableException("the line went dead", mayHaveTakenEffect: true);
        }

        var accepts = counted.Count(call => call.Request is AcceptorRequest.Accept);
        Interlocked.Add(ref _accepts, accepts);
        if (LosesAnswers && accepts > 0)
        {
            _lost = true;
        }

        var replies = await _inner.AskAsync(batch, cancellationToken);
        return LosesAnswers && _lost
            ? throw new AcceptorUnavailableException("the line went dead", mayHaveTakenEffect: true)
            : replies;
    }
}

/// <summary>
/// The connection of one client to an acceptor. If it is cut, even requests that are under way are lost.
/// </summary>
internal sealed class Line(IAcceptor acceptor) : IAcceptor
{
    private readonly Lock _gate = new();
    private bool _isCut;

    /// <summary>
    /// Every accept is lost on its way to the acceptor. The caller cannot know whether it took effect.
    /// </summary>
    public bool DropsAccepts { get; init; }

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            return _isCut || (DropsAccepts && batch.Any(call => call.Request is AcceptorRequest.Accept))
                ? throw new AcceptorUnavailableException("the line went dead", mayHaveTakenEffect: true)
                : acceptor.AskAsync(batch, cancellationToken);
        }
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        acceptor.ScanAsync(request, cancellationToken);

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        acceptor.ConfigureAsync(configuration, cancellationToken);

    public void Cut()
    {
        lock (_gate)
        {
            _isCut = true;
        }
    }
}

/// <summary>Three acceptors in memory, and storages that use them, as silos would.</summary>
internal sealed class MemoryCluster
{
    private readonly Configuration _configuration;

    public MemoryCluster() => _configuration =
        Configuration.Majority(Guid.NewGuid(), 1, Acceptors.Select(_ => Guid.NewGuid()));

    public FaultyAcceptor[] Acceptors { get; } = [new(), new(), new()];

    /// <summary>Makes another client, with its own proposers, as another silo has.</summary>
    /// <param name="patience">How long a sealed read waits for its last slot; null for the default.</param>
    /// <param name="lines">The client's connections to the acceptors; null for direct calls.</param>
    public RegisterClient Client(TimeSpan? patience = null, IReadOnlyList<IAcceptor>? lines = null)
    {
        var proposer = new ProposerSettings();
        return new RegisterClient(_configuration, lines ?? Acceptors, options: new RegisterClientOptions
        {
            Timeout = Storages.Ample,
            Proposer = proposer with { StragglerTimeout = patience ?? proposer.StragglerTimeout },
        });
    }

    public IGrainStorage Storage(Action<CasPaxosGrainStorageOptions>? configure = null) =>
        Storages.Make(Client(), configure);

    /// <summary>
    /// Waits until all requests of a client's earlier operations have arrived. An operation ends when a quorum has
    /// answered, or when its time is over, and some of its requests may still be on their way. Requests of one client
    /// arrive at an acceptor in the order in which they were sent, so a later one shows that the others are there.
    /// </summary>
    public async Task ArrivedAsync(IRegisterClient client)
    {
        var probe = FaultyAcceptor.NewProbe();
        var asking = Task.CompletedTask;
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        while (!Array.TrueForAll(Acceptors, acceptor => acceptor.HasSeen(probe)))
        {
            asking = asking.IsCompleted ? client.GetSealedAsync(probe, stop.Token) : asking;
            await Task.Delay(1, stop.Token);
        }

        await stop.CancelAsync();
        await asking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void TakeDown(int count, bool down = true) =>
        Array.ForEach(Acceptors[..count], acceptor => acceptor.Down = down);
}

/// <summary>Storages without a silo.</summary>
internal static class Storages
{
    public const string ServiceName = "tests";

    /// <summary>The timeout of operations that must fail.</summary>
    public static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(250);

    /// <summary>The timeout of operations that must succeed, even on a busy machine.</summary>
    public static readonly TimeSpan Ample = TimeSpan.FromSeconds(20);

    private static readonly ServiceProvider Services =
        new ServiceCollection().AddLogging().AddSerializer().BuildServiceProvider();

    private static long _ids;

    public static IGrainStorageSerializer Serializer { get; } =
        new OrleansGrainStorageSerializer(Services.GetRequiredService<Serializer>());

    public static IGrainStorage Make(
        IRegisterClient client,
        Action<CasPaxosGrainStorageOptions>? configure = null,
        StateExpiry? expiry = null,
        Lazy<IGrainContextAccessor?>? contexts = null)
    {
        var options = new CasPaxosGrainStorageOptions { GrainStorageSerializer = Serializer, Timeout = Ample };
        configure?.Invoke(options);
        return new CasPaxosGrainStorage(
            "test",
            ServiceName,
            options,
            client,
            new StateCodec(options, client, Services),
            Services.GetRequiredService<IActivatorProvider>(),
            NullLogger<CasPaxosGrainStorage>.Instance,
            contexts)
        {
            Expiry = expiry,
        };
    }

    /// <summary>
    /// Makes a call whose outcome stays unknown. On a busy machine, the time of a call may be over before it has sent
    /// an accept. Then nothing was changed, and the call is made again.
    /// </summary>
    public static async Task AssertUnknownAsync(Func<Task> call)
    {
        var failure = await Record.ExceptionAsync(call);
        for (var i = 0; i < 20 && failure is GrainStateUnavailableException; i++)
        {
            failure = await Record.ExceptionAsync(call);
        }

        Assert.IsType<GrainStateOutcomeUnknownException>(failure);
    }

    /// <summary>Makes the id of a grain that no other test uses.</summary>
    public static GrainId NewGrain() => GrainId.Create("test", $"grain-{Interlocked.Increment(ref _ids)}");

    /// <summary>Makes the state of a new activation, which has not read it yet.</summary>
    public static GrainState<TestState> NewState(string text = "fresh", string? etag = null) =>
        new(new TestState { Text = text }, etag);

    public static Task WriteAsync(this IGrainStorage storage, GrainId grain, IGrainState<TestState> state) =>
        storage.WriteStateAsync("state", grain, state);

    public static Task WriteAsync(
        this IGrainStorage storage, GrainId grain, IGrainState<TestState> state, string text)
    {
        state.State!.Text = text;
        return storage.WriteAsync(grain, state);
    }

    public static Task ClearAsync(this IGrainStorage storage, GrainId grain, IGrainState<TestState> state) =>
        storage.ClearStateAsync("state", grain, state);

    public static Task ReadAsync(this IGrainStorage storage, GrainId grain, IGrainState<TestState> state) =>
        storage.ReadStateAsync("state", grain, state);

    /// <summary>Reads the state as another activation does.</summary>
    public static async Task<GrainState<TestState>> ActivateAsync(this IGrainStorage storage, GrainId grain)
    {
        var state = NewState("not read");
        await storage.ReadAsync(grain, state);
        return state;
    }
}
