using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Logs;
using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>Gives each activation of a journaled grain an adaptor on the grain's own log.</summary>
internal sealed class EventProvider(
    string serviceId, CasPaxosLogConsistencyOptions options, IRegisterClient registers, IServiceProvider services)
    : ILogViewAdaptorFactory, IDisposable
{
    private const int ClocksAsked = 2;

    private readonly ProviderLogs _logs =
        new(registers, services.GetRequiredService<ILogger<EventProvider>>(), options);

    private readonly EventReports _reports = new(services.GetRequiredService<ILogger<EventProvider>>());

    private readonly ConcurrentDictionary<Type, RunningBuild> _builds = [];
    private AgeClock? _clock;

    /// <summary>Needs no disposal, because it has no timer.</summary>
    private readonly CancellationTokenSource _stop = new();

    /// <summary>False, or Orleans would refuse a silo without grain storage. Only a takeover needs one.</summary>
    public bool UsesStorageProvider => false;

    public HeldJournals Held => _reports.Held;

    public string ServiceId => serviceId;

    public IRegisterClient Registers => registers;

    public LogClient Logs => _logs.Client;

    public EventRecords Records => new(
        DefaultJson.For(options.GrainStorageSerializer, services),
        options.GrainStorageSerializer is OrleansGrainStorageSerializer
            ? new(services.GetRequiredService<Serializer>())
            : null);

    ILogViewAdaptor<TView, TEvent> ILogViewAdaptorFactory.MakeLogViewAdaptor<TView, TEvent>(
        ILogViewAdaptorHost<TView, TEvent> hostGrain,
        TView initialState,
        string grainTypeName,
        IGrainStorage? grainStorage,
        ILogConsistencyProtocolServices protocol)
    {
        var grain = protocol.GrainId;
        var log = _logs.Client.GetLog(GrainLogNames.EventsOf(serviceId, grain));
        var parts = Assemble<TView, TEvent>(log, hostGrain.GetType(), grain.Type, Apply);
        var source = options.TakeOver ? grainStorage ?? FindStorage(hostGrain.GetType()) : null;
        var events = parts.Open(source is null ? null : new(source, grainTypeName, grain, parts.Records));
        return new EventAdaptor<TView, TEvent>(hostGrain, initialState, protocol, events, _reports, _stop.Token);

        void Apply(TView view, TEvent raised)
        {
            try
            {
                hostGrain.UpdateView(view, raised);
            }
            catch (Exception failure)
            {
                protocol.CaughtUserCodeException(nameof(hostGrain.UpdateView), nameof(Apply), failure);
                throw;
            }
        }
    }

    public void Dispose()
    {
        _stop.Cancel();
        _logs.Dispose();
    }

    private JournalParts<TView, TEvent> Assemble<TView, TEvent>(
        Log log, Type grainClass, GrainType grainType, Action<TView, TEvent> apply)
        where TView : class, new()
        where TEvent : class
    {
        var binary = services.GetRequiredService<Serializer>();
        var build = _builds.GetOrAdd(grainClass, type => new(type, typeof(TView), typeof(TEvent), options, services)
        {
            Shared = new(() => HostedRegisters.ClientOf(registers) is { } client
                ? new(client, SharedEffects.NameOf(serviceId, grainType))
                : null),
        });
        var clock = _clock ??= new AgeClock(registers.Time, () => Detached.Run(AskClocksAsync));
        return new(log, options, binary, build, apply, clock, _reports, _stop.Token);
    }

    /// <summary>Only silos with the register service tell their time.</summary>
    private async Task<DateTimeOffset?[]> AskClocksAsync() => services.GetService<IPeerClocks>() is { } peers
        ? await Task.WhenAll(peers.Silos.Shuffle().Take(ClocksAsked).Select(silo => peers.ReadAsync(silo, _stop.Token)))
        : [];

    /// <summary>Returns the storage that a built-in provider would use; null if the silo has none.</summary>
    private IGrainStorage? FindStorage(Type grainClass) =>
        grainClass.GetCustomAttributes<StorageProviderAttribute>(inherit: true).FirstOrDefault() is not { } named
            ? services.GetService<IGrainStorage>()
            : services.GetKeyedService<IGrainStorage>(named.ProviderName) ?? throw new BadProviderConfigException(
                $"{grainClass} names the grain storage '{named.ProviderName}', which this silo does not have. Add " +
                "it, so that its events can be taken over. If there are none, set " +
                $"{nameof(CasPaxosLogConsistencyOptions)}.{nameof(options.TakeOver)} to false.");
}
