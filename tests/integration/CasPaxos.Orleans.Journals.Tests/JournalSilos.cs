using System.Collections.Concurrent;
using System.Text.Json;
using CasPaxos.Acceptors;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.EventSourcing;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>
/// Two silos that share their registers, but do not know each other. So each grain can have an activation on both.
/// Only the first silo has faults.
/// </summary>
public sealed class JournalSilos : IAsyncLifetime
{
    private readonly Configuration _configuration = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]);
    private readonly MemoryAcceptor _store = new();

    public JournalSilos()
    {
        Link = new FaultyLink(_store);
        Registers = new RegisterClient(_configuration, [_store]);
    }

    public FaultyLink Link { get; }

    public RegisterClient Registers { get; }

    public TestSilo First { get; private set; } = null!;

    public TestSilo Second { get; private set; } = null!;

    /// <summary>The messages that the providers have logged.</summary>
    public ConcurrentQueue<string> Logged { get; } = [];

    /// <summary>By the key of a grain: the provider that its next activation gets, if not the usual one.</summary>
    public ConcurrentDictionary<string, string> Providers { get; } = [];

    public static string NewKey() => $"{Guid.NewGuid():n}";

    public static IHost BuildSilo(Action<ISiloBuilder> configure) => new HostBuilder()
        .UseOrleans(silo => configure(silo.UseLocalhostClustering(FreePorts.Next(), gatewayPort: 0, serviceId: "s")))
        .Build();

    /// <summary>Starts a cluster of one silo, with the service id that the tests expect in keys.</summary>
    public static Task<TestSilo> StartSiloAsync(IRegisterClient? registers, Action<ISiloBuilder> configure) =>
        TestSilo.StartAsync(new() { Store = new TestStore.Given(registers), ServiceId = "s", Configure = configure });

    public static Log LogOf(IRegisterClient registers, ITallyGrain grain) =>
        new LogClient(registers).GetLog(GrainLogNames.EventsOf("s", grain.GetGrainId()));

    /// <summary>Waits for a snapshot, and returns it. No call and no deactivation waits for one.</summary>
    public static async Task<byte[]> SnapshotAsync(Log log, long index) => (await Eventually.ReachedAsync(
        async () => await log.GetStateAsync() is { } state ? await TryReadAsync(log, state) : null,
        snapshot => snapshot?.Index == index))!.Data.ToArray();

    public async ValueTask InitializeAsync()
    {
        First = await StartAsync(new RegisterClient(_configuration, [Link]));
        Second = await StartAsync(Registers);
    }

    public async ValueTask DisposeAsync()
    {
        await First.DisposeAsync();
        await Second.DisposeAsync();
    }

    private static async Task<LogSnapshot?> TryReadAsync(Log log, LogState state)
    {
        try
        {
            return await log.ReadSnapshotAsync(state);
        }
        catch (LogTrimmedException)
        {
            return null; // It was replaced meanwhile.
        }
    }

    private Task<TestSilo> StartAsync(IRegisterClient registers) => StartSiloAsync(registers, silo =>
    {
        var shortly = TimeSpan.FromSeconds(0.3);
        silo.Services.AddSingleton<ILoggerProvider>(new Recorder(Logged));
        silo.AddCasPaxosGrainStorageAsDefault()
            .AddCasPaxosGrainStorage("binary", options => options.Configure<Serializer>(
                (storage, binary) => storage.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary)))
            .AddCasPaxosGrainStorage("lenient", options => options.GrainStorageSerializer = new LenientSerializer())
            .AddLogStorageBasedLogConsistencyProvider()
            .AddStateStorageBasedLogConsistencyProvider()
            .AddCasPaxosLogConsistencyProviderAsDefault()
            .AddCasPaxosLogConsistencyProvider("impatient", options => options.Timeout = shortly)
            .AddCasPaxosLogConsistencyProvider("next version", options => options.SnapshotVersion = 1)
            .AddCasPaxosLogConsistencyProvider("keeps 10", options => options.KeepEvents = 10)
            .AddCasPaxosLogConsistencyProvider(
                "next version keeps 10", options => (options.SnapshotVersion, options.KeepEvents) = (1, 10))
            .AddCasPaxosLogConsistencyProvider("keeps a day", options => options.KeepEventsFor = TimeSpan.FromDays(1))
            .AddCasPaxosLogConsistencyProvider("accepts changes", options =>
            {
                options.KeepEvents = 10;
                options.AcceptedChanges.Add("Viewed");
                options.AcceptedChanges.Add("Tally.Points");
            })
            .AddCasPaxosLogConsistencyProvider("no snapshots", options => options.SnapshotEvents = 0)
            .AddCasPaxosLogConsistencyProvider(
                "other serializer", options => options.GrainStorageSerializer = new LenientSerializer())
            .AddCasPaxosLogConsistencyProvider("knows former serializer", options =>
            {
                options.GrainStorageSerializer = new LenientSerializer();
                options.FormerSerializers.Add(" Orleans.Storage.JsonGrainStorageSerializer ");
            })
            .AddCasPaxosJournalStorage(options => options.CompactionBytes = 1000)
            .AddCasPaxosJournalStorage("impatient", options => options.Timeout = shortly);
        silo.Services.AddKeyedSingleton<ILogViewAdaptorFactory>(
            nameof(Providers), (services, _) => new ChosenProvider(services, Providers));
    });

    /// <summary>Stands for deployments with different providers.</summary>
    private sealed class ChosenProvider(IServiceProvider services, IReadOnlyDictionary<string, string> chosen)
        : ILogViewAdaptorFactory
    {
        public bool UsesStorageProvider => true;

        ILogViewAdaptor<TView, TEvent> ILogViewAdaptorFactory.MakeLogViewAdaptor<TView, TEvent>(
            ILogViewAdaptorHost<TView, TEvent> host,
            TView initial,
            string name,
            IGrainStorage? storage,
            ILogConsistencyProtocolServices protocol)
        {
            var provider = chosen.TryGetValue($"{protocol.GrainId.Key}", out var other)
                ? services.GetRequiredKeyedService<ILogViewAdaptorFactory>(other)
                : services.GetRequiredService<ILogViewAdaptorFactory>();
            return provider.MakeLogViewAdaptor(
                host, initial, name, provider.UsesStorageProvider ? storage : null, protocol);
        }
    }

    /// <summary>Stores no type names, and ignores unknown properties.</summary>
    internal sealed class LenientSerializer : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => new(JsonSerializer.SerializeToUtf8Bytes(input));

        public T Deserialize<T>(BinaryData input) => JsonSerializer.Deserialize<T>(input)!;
    }

    private sealed class Recorder(ConcurrentQueue<string> lines) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (eventId.Id is >= 4860 and < 4920)
            {
                lines.Enqueue($"{eventId.Id} {formatter(state, exception)}");
            }
        }

        public void Dispose()
        {
        }
    }
}

/// <summary>The way to a store, which can break right before or right after it delivers a write.</summary>
public sealed class FaultyLink(IAcceptor store) : IAcceptor
{
    private volatile Fault? _fault;

    /// <summary>Breaks the link at the next write of a log's root, and completes then.</summary>
    /// <param name="name">A part of the log's name. Logs of earlier tests may still write in the background.</param>
    public Task BreakAtNextWriteAsync(string name, bool delivers) =>
        (_fault = new(name, delivers, new(TaskCreationOptions.RunContinuationsAsynchronously))).Begun.Task;

    public void Mend() => _fault = null;

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        if (_fault is not { } fault || (!fault.Begun.Task.IsCompleted && !batch.Any(fault.BeginsAt)))
        {
            return await store.AskAsync(batch, cancellationToken);
        }

        if (fault.Delivers && !fault.Begun.Task.IsCompleted)
        {
            await store.AskAsync(batch, cancellationToken);
        }

        fault.Begun.TrySetResult();
        throw new IOException("The link is broken.");
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        store.ScanAsync(request, cancellationToken);

    private sealed record Fault(string Name, bool Delivers, TaskCompletionSource Begun)
    {
        public bool BeginsAt(AcceptorCall call) => call.Request is AcceptorRequest.Accept
            && call.Key.Text.StartsWith(LogKeys.Prefix, StringComparison.Ordinal)
            && call.Key.Text.Contains(Name, StringComparison.Ordinal);
    }
}

[CollectionDefinition(nameof(JournalSilos))]
public sealed class JournalSilosCollection : ICollectionFixture<JournalSilos>;
