using System.Collections;
using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Core;
using Orleans.Metadata;
using Orleans.Runtime.Messaging;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans;

/// <summary>Something that must be true of a type of Orleans.</summary>
/// <param name="Assembly">The assembly of the type. If the application lacks it, nothing relies on it.</param>
/// <param name="Type">The full name of the type.</param>
/// <param name="Purpose">What would fail, as the object of "to".</param>
/// <param name="Holds">It may also throw to say no.</param>
/// <param name="OnlyWith">The only library of ours that relies on it; null if any silo does.</param>
internal sealed record OrleansAssumption(
    string Assembly, string Type, string Purpose, Func<Type, bool> Holds, string? OnlyWith = null);

/// <summary>How to find each name of <see cref="OrleansInternals"/> in the loaded Orleans.</summary>
internal static class OrleansAssumptions
{
    private const BindingFlags Any =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    private const string Constants = "Orleans.Runtime.Constants";

    private const string Service = "CasPaxos.Orleans";

    public static IReadOnlyList<OrleansAssumption> All { get; } =
    [
        .. OfGuards().Select(static one => one with { OnlyWith = Service }), .. OfStreams(), .. OfDepartures(),
        .. OfLinks(), .. OfOthers(),
    ];

    private static OrleansAssumption[] OfGuards() =>
    [
        new("Orleans.Core", Constants, "decide which services of a silo clients may call and answer", static type =>
            Manifest.Equals(Value(type, "ManifestProviderType"))
            && TestHooks.Equals(Value(type, "TestHooksSystemTargetType"))
            && StreamAgent.Equals(Value(type, "StreamPullingAgentType"))),
        new("Orleans.Core", ManifestInterface, "let clients connect", static type => type.IsInterface),
        new("Orleans.Core", CancellationInterface, "let clients cancel", static type => type.IsInterface),
        new("Orleans.Runtime", "Orleans.Runtime.HostedClient", "tell silos from clients", static type =>
            $"{Call(type, "CreateHostedClientGrainId", SiloAddress.New(IPAddress.Loopback, 1, 1))}"
                .StartsWith($"{GrainTypePrefix.ClientPrefix}/{HostedClientPrefix}", StringComparison.Ordinal)),
        new("Orleans.Core", "Orleans.Runtime.GrainReferenceRuntime", "relay calls to clients", static type =>
            type.GetConstructors().Single().GetParameters()
                .Any(static one => one.ParameterType == typeof(IEnumerable<IOutgoingGrainCallFilter>))),
        new("Orleans.Reminders", "Orleans.IReminderService", "keep clients from changing reminders", static type =>
            Reminders == ServiceTypeOf(type)),
        new("Orleans.Connections.Security", TlsMiddleware, "learn whether its ports have TLS", static type =>
            RuntimeHelpers.GetUninitializedObject(type) is IConnectionMiddleware step
            && TlsFinder.IsIn(services: null!, pipeline => pipeline.UseMiddleware(step))),
    ];

    private static IEnumerable<OrleansAssumption> OfStreams()
    {
        yield return Streaming("IStreamConsumerExtension", "learn whether an event was delivered", static type =>
            Takes(type, Consumer.Handshake, (Consumer.SubscriptionArgument, nameof(GuidId)))
            && type.GetMethod(Consumer.Handshake, [typeof(GuidId), typeof(CancellationToken)]) is not null
            && Takes(
                type,
                Consumer.Deliver,
                (Consumer.SubscriptionArgument, nameof(GuidId)),
                (Consumer.StreamArgument, "QualifiedStreamId"),
                (Consumer.BatchArgument, "IBatchContainer"),
                (Consumer.HandshakeArgument, Consumer.HandshakeType.Split('.')[^1]))
            && type.GetMethods().Where(static one => one.Name is Consumer.Handshake or Consumer.Deliver)
                .All(static one => one.ReturnType.GenericTypeArguments is [{ FullName: Consumer.HandshakeType }]));
        yield return Streaming(Consumer.Extension.Split('.')[^1], "keep events that have no handler", static type =>
            Has<IDictionary>(type, Consumer.HandlesField));
        yield return Streaming("StreamHandshakeToken", "read and move the position of a consumer", static type =>
        {
            var token = Activator.CreateInstance(
                type.Assembly.GetType("Orleans.Providers.Streams.Common.EventSequenceTokenV2")!, 7L)!;
            var answer = Consumer.AnswerAfter(type, token);
            return Consumer.TokenOf(answer) == token && answer.Equals(Consumer.AnswerAfter(type, token));
        });
        yield return Streaming(Consumer.StartType.Split('.')[^1], "learn where a subscriber begins", static type =>
            type.GetProperty(Consumer.StartProperty)?.PropertyType.Name == "StreamSubscriptionStartPosition");
        yield return Streaming("SubscriptionMarker", "resume implicit subscribers after their token", static type =>
            Enumerable.Range(0, 16).Select(static place => new Guid([.. Enumerable.Range(0, 16)
                    .Select(other => (byte)(other == place ? 0x80 : 0x7f))]))
                .All(id => Consumer.IsImplicit(id).Equals(Call(type, "IsImplicitSubscription", id))));
        yield return Streaming("IPubSubRendezvousGrain", "check subscriptions and start replays", static type =>
            Takes(
                type,
                Subscriptions.Subscribe,
                (Subscriptions.StreamArgument, "QualifiedStreamId"),
                (Subscriptions.SubscriberArgument, nameof(GrainId)))
            && Takes(type, Subscriptions.Unsubscribe, (0, nameof(GuidId)))
            && Takes(type, Subscriptions.LookUp, (0, "QualifiedStreamId"))
            && Takes(type, Subscriptions.Leave));
        yield return Streaming(Subscriptions.StateName, "find the subscriptions of a stream", static type =>
            type.GetCustomAttribute<GrainTypeAttribute>()?.GetGrainType(null!, type).ToString()
                == Subscriptions.GrainType
            && type.Assembly.GetType(Subscriptions.StateType) is not null
            && type.Assembly.GetType(Subscriptions.PublisherType) is not null
            && Has<IStorage>(type, Subscriptions.StorageField));
        yield return Streaming(Agent.TypeName.Split('.')[^1], "keep events for absent subscribers", static type =>
            type.GetField(Agent.LookupsField, Any)?.FieldType.Name == "IStreamPubSub");
        yield return Streaming(Agent.ImplicitTable.Split('.')[^1], "keep events for absent subscribers", static type =>
            type.GetMethod(Agent.ImplicitIdMethod, Any) is { IsStatic: false, IsPublic: false } method
            && method.ReturnType == typeof(Guid)
            && method.GetParameters() is
                [{ ParameterType.Name: nameof(GrainType) }, { ParameterType.Name: "QualifiedStreamId" }]);

        static OrleansAssumption Streaming(string type, string purpose, Func<Type, bool> holds) =>
            new("Orleans.Streaming", $"Orleans.Streams.{type}", purpose, holds, "CasPaxos.Orleans.Streams");
    }

    private static IEnumerable<OrleansAssumption> OfDepartures()
    {
        const string Cache = "IGrainDirectoryCache";
        yield return Runtime(Calls.Directory, static type =>
            type.GetProperty(Calls.DirectoryCache, Any)?.PropertyType.Name == Cache);
        yield return Runtime(Calls.Locator, static type =>
            type.GetField(Calls.LocatorCache, Any)?.FieldType.Name == Cache);
        yield return Runtime(Calls.Client, static type => Has<IDictionary>(type, Calls.Waiting)
            && type.GetField(Calls.Waiting, Any)!.FieldType.GenericTypeArguments[1].GetProperty(Calls.Message)
                ?.PropertyType.GetProperty(Calls.Target)?.PropertyType == typeof(SiloAddress));

        static OrleansAssumption Runtime(string type, Func<Type, bool> holds) =>
            new("Orleans.Runtime", type, "stop a silo without failed calls", holds, "CasPaxos.Orleans.Clustering");
    }

    private static OrleansAssumption[] OfLinks() =>
    [
        new("Orleans.Core", SiloLinks.Manager, "keep its connection to a restarted silo", static type =>
            Has<IDictionary>(type, SiloLinks.Entries)
            && type.GetField(SiloLinks.Entries, Any)!.FieldType.GenericTypeArguments[1]
                .GetProperty(SiloLinks.Connections)!.PropertyType.IsAssignableTo(typeof(IEnumerable))),
        new("Orleans.Runtime", SiloLinks.Connection, "keep its connection to a restarted silo", static type =>
            type.GetProperty(SiloLinks.Peer)?.PropertyType == typeof(SiloAddress)),
    ];

    private static OrleansAssumption[] OfOthers() =>
    [
        new("Orleans.Runtime", Calls.Client, "keep its own calls from the application's filters", static type =>
            Has<List<IIncomingGrainCallFilter>>(type, Calls.IncomingFilters)),
        new("Orleans.Runtime", SiloManifestInterface, "refuse to join silos of an older release", static type =>
            type.GetMethod(SiloManifestMethod, [typeof(CancellationToken)])?.ReturnType
                == typeof(ValueTask<GrainManifest>)),
        new("Orleans.Runtime", Collector.TypeName, "activate grains after the clock was set back", static type =>
            Has<long>(type, Collector.PositionField)),
        new(
            "Orleans.DurableJobs",
            "Orleans.DurableJobs.JobShardId",
            "recognize the journals of jobs",
            static type => $"{Value(type, "RootSegment")}/" == Jobs.JournalPrefix,
            "CasPaxos.Orleans.Journaling"),
        new(
            "Orleans.DurableJobs",
            Jobs.ShardManager,
            "read the state of the shards of jobs",
            static type => Value(type, "OwnerProperty") is Jobs.OwnerProperty
                && Value(type, "ClosedProperty") is Jobs.ClosedProperty
                && Value(type, "MembershipVersionProperty") is Jobs.MembershipVersionProperty
                && Value(type, "PoisonedProperty") is Jobs.PoisonedProperty
                && Value(type, "AdoptedCountProperty") is Jobs.AdoptedCountProperty
                && Value(type, "LastAdoptedTimeProperty") is Jobs.AdoptedTimeProperty
                && Value(type, "MinDueTimeProperty") is Jobs.StartProperty
                && Value(type, "MaxDueTimeProperty") is Jobs.EndProperty
                && Has<IDictionary>(type, Jobs.LoadedField)
                && Has<IDictionary>(type, Jobs.OwnedField),
            "CasPaxos.Orleans.Journaling"),
        new(
            "Orleans.Persistence.AdoNet",
            AdoNetStorage,
            "refuse replicas in unsafe tables",
            static type => type.IsClass,
            Service),
        new(
            "Orleans.TestingHost",
            TestHost.DirectoryConfigurator,
            "give test clusters the real grain directory",
            static type => type.IsClass,
            "CasPaxos.Orleans.TestingHost"),
    ];

    private static GrainType ServiceTypeOf(Type service)
    {
        var utilities = typeof(IClusterClient).Assembly.GetType("Orleans.CodeGeneration.GrainInterfaceUtils")!;
        var id = typeof(SystemTargetGrainId)
            .GetMethod("CreateGrainServiceGrainId", Any, [typeof(int), typeof(string), typeof(SiloAddress)])!
            .Invoke(null, [Call(utilities, "GetGrainClassTypeCode", service), null, SiloAddress.Zero]);
        return ((GrainId)id!).Type;
    }

    private static object? Value(Type type, string field) => type.GetField(field, Any)?.GetValue(null);

    private static bool Has<TField>(Type type, string field) =>
        type.GetField(field, Any)?.FieldType.IsAssignableTo(typeof(TField)) == true;

    private static object? Call(Type type, string method, object argument) =>
        type.GetMethod(method, Any)!.Invoke(null, [argument]);

    /// <summary>True if the method exists, and each of its overloads has these arguments at these places.</summary>
    private static bool Takes(Type type, string method, params (int Place, string Type)[] arguments) =>
        Array.FindAll(type.GetMethods(), one => one.Name == method) is [_, ..] overloads
        && overloads.All(overload => arguments.All(argument =>
            overload.GetParameters().ElementAtOrDefault(argument.Place)?.ParameterType.Name == argument.Type));
}
