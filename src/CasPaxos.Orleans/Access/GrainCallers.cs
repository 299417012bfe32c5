using System.Text;

namespace CasPaxos.Orleans.Access;

/// <summary>Distinguishes calls of clients from those of silos, by the sender. The gateway has verified it.</summary>
internal static class GrainCallers
{
    /// <summary>The key prefix that Orleans gives to calls that a silo makes outside of grains.</summary>
    public static readonly byte[] Silo = Encoding.UTF8.GetBytes(OrleansInternals.HostedClientPrefix);

    /// <summary>True for a call from outside the cluster, or without a sender.</summary>
    public static bool IsClient(GrainId? source) =>
        source is not { } sender || (sender.IsClient() && !sender.Key.AsSpan().StartsWith(Silo));
}
