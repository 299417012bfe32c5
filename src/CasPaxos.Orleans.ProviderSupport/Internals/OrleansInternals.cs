using System.Reflection;

namespace CasPaxos.Orleans;

/// <summary>
/// The private names of Orleans on which the libraries rely. <see cref="OrleansAssumptions"/> compares them with the
/// loaded Orleans when a silo starts. The wire format has its own check.
/// </summary>
/// <remarks>
/// No check can see in which order Orleans makes its calls. So the packages accept only the tested minor version, and
/// another one needs a run of all tests. These orders matter:
/// <list type="bullet">
/// <item>A pulling agent creates its receiver right after its cache, on its own scheduler.</item>
/// <item>It has made the cursors for the last entries before it asks its receiver for more.</item>
/// <item>It asks for a consumer's cursor with the very token object that the handshake has returned.</item>
/// <item>It asks for a new cursor right after one has thrown.</item>
/// <item>If a delivery returns a token, it continues after that token, and sends it with the next delivery.</item>
/// <item>It reports its progress before it disposes of its cursors at its end.</item>
/// <item>A grain notes the start of a subscription before it registers that subscription.</item>
/// <item>Outgoing call filters run in the order of their registration.</item>
/// <item>A journaled grain submits the same events again after a write that returns 0 or throws.</item>
/// <item>Durable jobs can open a new shard twice, and use either copy.</item>
/// <item>They read the owner of a shard again once they have forgotten it, and drop a shard that is another's.</item>
/// <item>A job that is not retried stays in its shard, and asking to start an attempt of it changes nothing.</item>
/// <item>A job runs through a call of a grain extension, which passes the outgoing filters.</item>
/// <item>A shard refuses a call because of its disposal before it looks at the cancellation token.</item>
/// <item>The reminder service ignores the rows of a read that ends after its stop.</item>
/// <item>A grain gets no call before the last stage of its lifecycle has started.</item>
/// <item>The resolvers of grain directories are asked in their order, and once for each grain type.</item>
/// <item>A silo whose vote evicts another one lists itself twice among the suspectors.</item>
/// <item>A transactional state asks its storage for a write in the turn in which it decides to commit.</item>
/// <item>It releases a transaction's lock if <c>PrepareAndCommit</c> or <c>Prepare</c> has the wrong counts.</item>
/// <item>An activation ends only when no call runs, and until then runs the local messages first in its queue.</item>
/// <item>While it deactivates, it runs nothing behind the first message in its queue that is not local.</item>
/// <item>A silo changes its status only after the stage <c>Active</c> has stopped.</item>
/// <item>A client closes its connection to a gateway that is marked as dead only after it has got the next list.</item>
/// </list>
/// </remarks>
internal static class OrleansInternals
{
    /// <summary>Begins the key of the client in whose name a silo makes calls outside of grains.</summary>
    public const string HostedClientPrefix = "hosted-";

    public const string CancellationInterface = "Orleans.Runtime.IGrainCallCancellationExtension";
    public const string ManifestInterface = "Orleans.Runtime.IClusterManifestSystemTarget";
    public const string SiloManifestInterface = "Orleans.Runtime.ISiloManifestSystemTarget";
    public const string SiloManifestMethod = "GetSiloManifest";
    public const string AdoNetStorage = "Orleans.Storage.AdoNetGrainStorage";

    /// <summary>The step of an inbound connection that demands TLS. See <see cref="TlsFinder"/>.</summary>
    public const string TlsMiddleware = "Orleans.Connections.Security.TlsServerConnectionMiddleware";

    /// <summary>The service that lists the grain types. A client calls it when it connects.</summary>
    public static GrainType Manifest { get; } = GrainType.Create("sys.svc.manifest");

    /// <summary>Exists only on the silos of Orleans' test host, whose client calls it.</summary>
    public static GrainType TestHooks { get; } = GrainType.Create("sys.svc.test.hooks");

    /// <summary>Delivers the events of a stream, and waits for the subscriber's response.</summary>
    public static GrainType StreamAgent { get; } = GrainType.Create("sys.svc.stream.agent");

    /// <summary>Orleans' reminder service. It is a grain service, but can change the reminders of all grains.</summary>
    public static GrainType Reminders { get; } = GrainType.Create(
        GrainTypePrefix.GrainServicePrefix +
        $"{StableHash.ComputeHash("Orleans.IReminderService,Orleans.Reminders"):X8}");

    /// <summary>Collects idle grains. The field has the time of its next collection, in ticks.</summary>
    public static class Collector
    {
        public const string TypeName = "Orleans.Runtime.ActivationCollector";
        public const string PositionField = "_nextTicketTicks";
    }

    /// <summary>Where a silo keeps the addresses of grains, its unanswered calls, and its filters.</summary>
    public static class Calls
    {
        public const string Directory = "Orleans.Runtime.GrainDirectory.LocalGrainDirectory";
        public const string DirectoryCache = "DirectoryCache";
        public const string Locator = "Orleans.Runtime.GrainDirectory.CachedGrainLocator";
        public const string LocatorCache = "cache";
        public const string Client = "Orleans.Runtime.InsideRuntimeClient";
        public const string Waiting = "callbacks";
        public const string IncomingFilters = "grainCallFilters";
        public const string Message = "Message";
        public const string Target = "TargetSilo";

        private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance;

        /// <summary>Reads a property or a field.</summary>
        public static object? Read(object owner, string member) => owner.GetType().GetProperty(member, Any) is { } found
            ? found.GetValue(owner)
            : owner.GetType().GetField(member, Any)!.GetValue(owner);
    }

    /// <summary>Where a silo keeps its connections by address, and the silo that has answered on each.</summary>
    public static class SiloLinks
    {
        public const string Manager = "Orleans.Runtime.Messaging.ConnectionManager";
        public const string Entries = "connections";
        public const string Connections = "Connections";
        public const string Connection = "Orleans.Runtime.Messaging.SiloConnection";
        public const string Peer = "RemoteSiloAddress";
    }

    /// <summary>Where a client keeps its gateways. The method stops new calls through one, but keeps it open.</summary>
    public static class ClientGateways
    {
        public const string TypeName = "Orleans.Messaging.GatewayManager";
        public const string AvoidMethod = "MarkAsUnavailableForSend";
    }

    /// <summary>Where a pulling agent keeps its streams. A stream provider checks these when it is created.</summary>
    public static class Agent
    {
        public const string TypeName = "Orleans.Streams.PersistentStreamPullingAgent";
        public const string StreamsField = "pubSubCache";
        public const string DropCursorsMethod = "DisposeAll";

        /// <summary>The field with which it looks up the subscribers of a stream.</summary>
        public const string LookupsField = "pubSub";

        /// <summary>The service that knows the implicit subscribers, and its method that computes their ids.</summary>
        public const string ImplicitTable = "Orleans.Streams.ImplicitStreamSubscriberTable";
        public const string ImplicitIdMethod = "MakeSubscriptionGuid";
    }

    /// <summary>The calls of a pulling agent to a consumer, and the places of their arguments.</summary>
    public static class Consumer
    {
        public const string Interface = "Orleans.Streams.IStreamConsumerExtension";
        public const string Handshake = "GetSequenceToken";
        public const string Deliver = "DeliverBatch";
        public const int SubscriptionArgument = 0;
        public const int StreamArgument = 1;
        public const int BatchArgument = 2;
        public const int HandshakeArgument = 3;

        /// <summary>The grain's side of the calls, and its dictionary of handles by subscription.</summary>
        public const string Extension = "Orleans.Streams.StreamConsumerExtension";
        public const string HandlesField = "allStreamObservers";

        /// <summary>Both calls return this type. It wraps the token of the consumer's position.</summary>
        public const string HandshakeType = "Orleans.Streams.StreamHandshakeToken";

        /// <summary>The answer of a consumer that names a start instead of a token, and its property.</summary>
        public const string StartType = "Orleans.Streams.StartPositionToken";
        public const string StartProperty = "StartPosition";

        public static bool IsImplicit(Guid subscription) => subscription.ToByteArray()[^1] >= 0x80;

        /// <summary>Returns the sequence token in the answer of a consumer.</summary>
        public static object? TokenOf(object answer) => answer.GetType().GetProperty("Token")?.GetValue(answer);

        /// <summary>Returns the position in the answer of a consumer that has subscribed without a token.</summary>
        public static object? StartPositionOf(object answer) =>
            answer.GetType().GetProperty(StartProperty)?.GetValue(answer);

        /// <summary>Makes the answer of a consumer that has the events up to a sequence token.</summary>
        public static object AnswerAfter(Type handshakeType, object token) =>
            handshakeType.GetMethod("CreateDeliveyToken")!.Invoke(null, [token])!;
    }

    /// <summary>The grain that keeps the subscriptions of a stream. Its key is PROVIDER/NAMESPACE/KEY.</summary>
    public static class Subscriptions
    {
        public const string GrainType = "pubsubrendezvous";
        public const string StateName = "PubSubRendezvousGrain";
        public const string StateType = "Orleans.Streams.PubSubGrainState";
        public const string PublisherType = "Orleans.Streams.PubSubPublisherState";
        public const string Subscribe = "RegisterConsumer";
        public const int StreamArgument = 1;
        public const int SubscriberArgument = 2;

        /// <summary>Its first argument is the subscription.</summary>
        public const string Unsubscribe = "UnregisterConsumer";

        /// <summary>An agent asks for the subscribers. The first argument is the stream.</summary>
        public const string LookUp = "RegisterProducer";

        /// <summary>An agent that stops tells each of its streams.</summary>
        public const string Leave = "UnregisterProducer";

        /// <summary>The field with the grain's state and its storage.</summary>
        public const string StorageField = "_storage";

        /// <summary>Ends the names of the calls that only pulling agents may make.</summary>
        public const string AgentSuffix = "Producer";
    }

    /// <summary>The journals of the shards of durable jobs.</summary>
    public static class Jobs
    {
        public const string JournalPrefix = "jobs/";
        public const string OwnerProperty = "DurableJobsOwner";
        public const string ClosedProperty = "DurableJobsClosed";
        public const string MembershipVersionProperty = "DurableJobsMembershipVersion";
        public const string PoisonedProperty = "DurableJobsPoisoned";
        public const string AdoptedCountProperty = "DurableJobsAdoptedCount";
        public const string AdoptedTimeProperty = "DurableJobsLastAdoptedTime";
        public const string StartProperty = "DurableJobsMinDueTime";
        public const string EndProperty = "DurableJobsMaxDueTime";

        public const string ShardManager = "Orleans.DurableJobs.JournaledJobShardManager";

        /// <summary>Dictionaries of the shard manager, by the last segment of the journal's id.</summary>
        public const string LoadedField = "_jobShardCache";
        public const string OwnedField = "_ownedShards";

        /// <summary>The field of the job manager that makes it look for shards. A silo warns if it is gone.</summary>
        public const string ShardCheckSignal = "_shardCheckSignal";
    }

    /// <summary>What gives the silos of Orleans' test host their doubles of membership and directory.</summary>
    public static class TestHost
    {
        public const string MembershipOption = "UseTestClusterMembership";
        public const string DirectoryOption = "UseTestClusterGrainDirectory";
        public const string DirectoryConfigurator = "Orleans.TestingHost.ConfigureDistributedGrainDirectory";
    }
}
