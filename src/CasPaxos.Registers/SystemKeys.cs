using CasPaxos.Reconfiguration;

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
