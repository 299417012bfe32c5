using CasPaxos.Registers;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Access;

/// <summary>A key prefix that a component of this silo has reserved.</summary>
/// <param name="Text">The prefix.</param>
internal sealed record ReservedPrefix(string Text)
{
    /// <summary>True if the storage has a setting of expiry.</summary>
    public bool Expires { get; init; }
}

/// <summary>
/// Decides which registers clients may use: all except <see cref="ReservedKeys"/> and the prefixes of this silo's grain
/// storages. Every call of a client is checked when it arrives, whatever id the client claims (rule 25).
/// </summary>
internal sealed class ClientKeys(IOptions<CasPaxosOptions> options, IEnumerable<ReservedPrefix> more)
{
    /// <summary>Appended to a prefix, it sorts after all practical keys with that prefix.</summary>
    private const string Last = "\U0010FFFF";

    private readonly string[] _reserved = options.Value.ClientsMayUseReservedKeys
        ? []
        : [.. ReservedKeys.Prefixes, .. more.Select(prefix => prefix.Text)];

    /// <summary>Refuses reserved keys.</summary>
    /// <exception cref="UnauthorizedAccessException">The register is reserved. Nothing was sent.</exception>
    public void Admit(string key)
    {
        if (SystemKeys.Contains(key))
        {
            throw new UnauthorizedAccessException(SystemKeys.Refusal);
        }

        if (Find(key) is { } prefix)
        {
            throw new UnauthorizedAccessException(
                $"Registers that begin with '{prefix}' are reserved for Orleans. Clients may neither read nor change " +
                "them. Choose another key, or set CasPaxos:ClientsMayUseReservedKeys on the silos.");
        }
    }

    /// <summary>Also refuses a prefix that merely covers reserved keys.</summary>
    public void AdmitAll(string prefix) =>
        Admit(Array.Find(_reserved, one => one.StartsWith(prefix, StringComparison.Ordinal)) ?? prefix);

    /// <summary>
    /// Removes reserved registers from a page. The page may then be empty but still have a next one. That one begins
    /// after the reserved prefix.
    /// </summary>
    public RegisterPage Admitted(RegisterPage page) => _reserved.Length == 0 ? page : page with
    {
        Registers = [.. page.Registers.Where(register => Find(register.Key.Text) is null)],
        Unreadable = [.. page.Unreadable.Where(register => Find(register.Key.Text) is null)],
        Next = page.Next is { } next && Find(next.Text) is { } prefix ? new RegisterKey(prefix + Last) : page.Next,
    };

    public bool IsOpen(string key) => Find(key) is null;

    /// <summary>
    /// True if the console may show a key to a caller. As in an export, admins see reserved ones too.
    /// </summary>
    public bool MayShow(Caller caller, string key) =>
        caller.May(AccessRights.Read, key) && !SystemKeys.Contains(key)
            && (IsOpen(key) || caller.May(AccessRights.Admin));

    private string? Find(string key) =>
        Array.Find(_reserved, prefix => key.StartsWith(prefix, StringComparison.Ordinal));
}
