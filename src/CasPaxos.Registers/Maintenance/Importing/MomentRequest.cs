using System.Security.Cryptography;
using System.Text;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// What an import, a restore or an undo has asked of a continuous backup. A repeated command has the same request,
/// although "latest" and "20m ago" mean a later moment by then.
/// </summary>
/// <param name="Time">The time as it was typed.</param>
/// <param name="Scope">A short hash of the other options that decide what is written.</param>
internal sealed record MomentRequest(string Time, string Scope)
{
    /// <param name="time">Null for the newest moment.</param>
    /// <param name="scope">The name of the command, and its options.</param>
    public static MomentRequest Of(string? time, params string?[] scope) => new(
        time ?? "latest",
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', scope))), 0, 6));

    public static MomentRequest Of(string? time, ImportOptions options) =>
        Of(time, options.IsRestore ? "restore" : options.Overwrite ? "overwrite" : "import", options.Prefix);
}
