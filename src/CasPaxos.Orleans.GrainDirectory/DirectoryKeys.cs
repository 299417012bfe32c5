using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans.Storage;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>
/// The keys of one grain directory in one cluster: <c>directory/service/cluster/name/type/key</c>. Each part is escaped
/// so that it contains no slash, so keys of different directories never collide. A cluster that starts with a new id
/// has an empty directory.
/// </summary>
/// <param name="serviceId">The service.</param>
/// <param name="clusterId">The cluster. It never sees the entries of another one.</param>
/// <param name="name">The directory's name. A silo may have several.</param>
internal sealed class DirectoryKeys(string serviceId, string clusterId, string name)
{
    /// <summary>
    /// The most bytes of a key for the names of service, cluster and directory. The rest is for the grain's id.
    /// </summary>
    public const int PrefixBytesMax = RegisterKey.BytesMax / 2;

    public DirectoryKeys(ClusterOptions cluster, string name)
        : this(cluster.ServiceId, cluster.ClusterId, name)
    {
    }

    /// <summary>The prefix of all keys. It is ASCII, so each character is one byte.</summary>
    public string Prefix { get; } =
        $"{ReservedKeys.Directory}{Uri.EscapeDataString(serviceId)}/{Uri.EscapeDataString(clusterId)}/" +
        $"{Uri.EscapeDataString(name)}/";

    /// <summary>Returns the register of a grain. If its id is too long for a key, its hash replaces it.</summary>
    public RegisterKey Of(GrainId grain)
    {
        var text = new StringBuilder(Prefix);

        // Escape the bytes, since a grain's key need not be text, and two grains must never share a register.
        GrainStateKey.Escape(text, grain.Type.AsSpan());
        GrainStateKey.Escape(text.Append('/'), grain.Key.AsSpan());
        var key = text.ToString();
        var utf8 = Encoding.UTF8.GetBytes(key);

        // A key with a hash has one slash less than an ordinary one, so they never collide.
        return new RegisterKey(
            utf8.Length <= RegisterKey.BytesMax ? key : $"{Prefix}#{Convert.ToHexStringLower(SHA256.HashData(utf8))}");
    }
}
