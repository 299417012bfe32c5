using System.Globalization;
using System.Text;

namespace CasPaxos.Orleans;

/// <summary>
/// What one restore keeps of the membership. Applications store membership versions, as DurableJobs does with its
/// shards, and wait until the cluster has reached them. So versions continue, also under another cluster id.
/// </summary>
internal sealed class RestoredMembership
{
    private int _version;

    /// <summary>The register with the greatest version of all tables in the restored file, as decimal digits.</summary>
    public static RegisterKey Key { get; } = new($"{ReservedKeys.Membership}restored");

    /// <summary>Reads the value of <see cref="Key"/>; 0 if it has no version with room for further ones.</summary>
    public static int VersionOf(ReadOnlyMemory<byte> value) =>
        int.TryParse(value.Span, NumberStyles.None, CultureInfo.InvariantCulture, out var version)
        && version < int.MaxValue / 2
            ? version
            : 0;

    /// <summary>Returns the registers that a restore creates for one that it leaves out.</summary>
    public IEnumerable<(RegisterKey Key, byte[] Value)> Keep(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        var table = MembershipRecord.KeepInRestore(key, value);
        if (table is not null)
        {
            yield return (key, table.Encode());
        }

        if ((table?.Version ?? (key == Key ? VersionOf(value) : 0)) is var version && version > _version)
        {
            _version = version;
            yield return (Key, Encoding.ASCII.GetBytes(version.ToString(CultureInfo.InvariantCulture)));
        }
    }
}
