using CasPaxos.Reconfiguration;
using CasPaxos.Roots;

namespace CasPaxos.Registers;

/// <summary>
/// The registers in which a cluster describes itself. No application can read, change or list them. Whoever could write
/// the configuration register could replace all members (rules 18 and 25).
/// </summary>
internal static class SystemKeys
{
    public const string Refusal =
        "Keys that begin with U+0000 and 'configuration' belong to the cluster itself. Choose another key.";

    /// <summary>The results of the verification in the background.</summary>
    public static RegisterKey Verification { get; } = new($"{ConfigurationRecord.Key.Text}/verification");

    /// <summary>The reasons why the collector of parts rests.</summary>
    public static RegisterKey Rests { get; } = new($"{ConfigurationRecord.Key.Text}/collector");

    /// <summary>Whether the cluster heals itself, and where its spares are.</summary>
    public static RegisterKey Healing { get; } = new($"{ConfigurationRecord.Key.Text}/healing");

    /// <summary>True if a register describes this cluster. Parts do not: they hold the data of applications.</summary>
    public static bool IsOwn(RegisterKey key) => IsOwn(key.Text);

    public static bool IsOwn(string key) => Contains(key) && !PartKeys.Contains(key);

    public static bool Contains(RegisterKey key) => Contains(key.Text);

    public static bool Contains(string key) => key.StartsWith(ConfigurationRecord.Key.Text, StringComparison.Ordinal);

    /// <exception cref="ArgumentException">The key is one of them.</exception>
    public static void Refuse(RegisterKey key)
    {
        if (Contains(key))
        {
            throw new ArgumentException(Refusal, nameof(key));
        }
    }
}
