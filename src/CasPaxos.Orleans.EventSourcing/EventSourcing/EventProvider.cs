using System.Net;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Logs;
using CasPaxos.Orleans.Direct.Clocks;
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

    private AgeClock? _clock;

    /// <summary>Needs no disposal, because it has no timer.</summary>
    private readonly CancellationTokenSource _stop = new();

    /// <summary>False, or Orleans would refuse a silo without grain storage. Only a takeover needs one.</summary>
    public bool UsesStorageProvider => false;

    /// <summary>Returns the name of a grain's log. Names are stored forever, so this format must not change.</summary>
    public static string NameOf(string serviceId, GrainId grain)
    {
        var name = $"orleans/events/{Escape(Encoding.UTF8.GetBytes(serviceId))}/" +
            $"{Escape(grain.Type.AsSpan())}/{Escape(grain.Key.AsSpan())}";
        return name.Length <= LogKeys.NameBytesMax
            ? name
            : $"orleans/events/#{Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(name)))}";
    }

    ILogViewAdaptor<TView, TEvent> ILogViewAdaptorFactory.MakeLogViewAdaptor<TView, TEvent>(
        ILogViewAdaptorHost<TView, TEvent> hostGrain,
        TView initialState,
        string grainTypeName,
        IGrainStorage? grainStorage,
        ILogConsistencyProtocolServices protocol)
    {
        var grain = protocol.GrainId;
        var log = _logs.Client.GetLog(NameOf(serviceId, grain));
        var records = new EventRecords(options.GrainStorageSerializer);
        var codec = new SnapshotCodec<TView>(services.GetRequiredService<Serializer>(), options.SnapshotVersion);
        var lasting = new LastingCodec<TView>(
            options.GrainStorageSerializer, options.FormerSerializers, options.SnapshotVersion);
        var clock = _clock ??= new AgeClock(registers.Time, () => Task.Run(AskClocksAsync));
        var trims = new Trims(log, new(options.KeepEvents, options.KeepEventsFor), clock, _reports, _stop.Token);
        var source = options.TakeOver ? grainStorage ?? FindStorage(hostGrain.GetType()) : null;
        var events = new EventLog<TView, TEvent>(
            log,
            records,
            new Snapshots<TView>(log, codec, lasting, trims, options.SnapshotEvents, _reports, _stop.Token),
            source is null ? null : new BuiltInLog<TView, TEvent>(source, grainTypeName, grain, records),
            Apply,
            _reports,
            _stop.Token);
        return new EventAdaptor<TView, TEvent>(hostGrain, initialState, protocol, events, _reports, _stop.Token);

        // As with the built-in providers, an event counts even if its transition throws.
        void Apply(TView view, TEvent raised)
        {
            try
            {
                hostGrain.UpdateView(view, raised);
            }
            catch (Exception failure)
            {
                protocol.CaughtUserCodeException(nameof(hostGrain.UpdateView), nameof(Apply), failure);
            }
        }
    }

    public void Dispose()
    {
        _stop.Cancel();
        _logs.Dispose();
    }

    private static string Escape(ReadOnlySpan<byte> bytes) =>
        Encoding.ASCII.GetString(WebUtility.UrlEncodeToBytes(bytes.ToArray(), 0, bytes.Length));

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
