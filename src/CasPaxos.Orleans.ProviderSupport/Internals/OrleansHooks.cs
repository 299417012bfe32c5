using System.Collections;
using System.Reflection;
using Microsoft.Extensions.Logging;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans;

/// <summary>Tells the hooks into Orleans that a silo needs from those that only make it faster or smoother.</summary>
internal static class OrleansHooks
{
    private const BindingFlags Hidden = BindingFlags.NonPublic | BindingFlags.Instance;

    /// <summary>Whoever uses one of these types asks <see cref="Fits"/> first, or copes with its absence.</summary>
    private static readonly string[] OptionalTypes =
        [Calls.Directory, Calls.Locator, Calls.Client, JobManager, ClientGateways.TypeName];

    private const string JobManager = "Orleans.DurableJobs.LocalDurableJobManager";

    private static readonly OrleansAssumption[] All =
    [
        .. OrleansAssumptions.All,
        new(
            "Orleans.Streaming",
            Agent.TypeName,
            "make an agent forget a stream",
            static type => type.GetField(Agent.StreamsField, Hidden)!.FieldType is var streams
                && streams.IsAssignableTo(typeof(IDictionary))
                && streams.GenericTypeArguments[1].GetMethod(Agent.DropCursorsMethod, [typeof(ILogger)]) is not null,
            "CasPaxos.Orleans.Streams"),
        new(
            "Orleans.DurableJobs",
            JobManager,
            "find the jobs of another cluster at once",
            static type => type.GetField(Jobs.ShardCheckSignal, Hidden)?.FieldType == typeof(SemaphoreSlim),
            "CasPaxos.Orleans.Journaling"),
        new(
            "Orleans.Core",
            ClientGateways.TypeName,
            "let a client return to the gateways of its zone",
            static type => type.GetMethod(ClientGateways.AvoidMethod, [typeof(SiloAddress)]) is not null,
            "CasPaxos.Orleans.Clustering"),
    ];

    public static IEnumerable<OrleansAssumption> Optional => All.Where(static one => OptionalTypes.Contains(one.Type));

    public static IEnumerable<OrleansAssumption> Required => All.Except(Optional);

    /// <summary>True if the loaded Orleans has all that is assumed of one of its types.</summary>
    public static bool Fits(LoadedOrleans orleans, string type) =>
        !Array.Exists(All, one => one.Type == type && IsBroken(orleans, one));

    public static bool IsBroken(LoadedOrleans orleans, OrleansAssumption assumption)
    {
        try
        {
            return orleans.Has(assumption.OnlyWith ?? assumption.Assembly) && orleans.Has(assumption.Assembly)
                && !(orleans.Find(assumption.Assembly, assumption.Type) is { } type && assumption.Holds(type));
        }
        catch (Exception)
        {
            return true; // Reflection has many ways to say that a member is not what it was.
        }
    }
}
