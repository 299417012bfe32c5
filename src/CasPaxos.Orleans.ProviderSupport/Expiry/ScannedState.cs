using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Expiry;

/// <summary>A grain's state in a listing, with what expiry needs to know of it.</summary>
/// <param name="Register">Its register.</param>
/// <param name="Stored">What the register holds.</param>
/// <param name="Type">The grain type without its type arguments.</param>
/// <param name="State">The name of the state.</param>
internal sealed record ScannedState(ListedRegister Register, StoredValue Stored, string Type, string State)
{
    /// <summary>A generic grain type has the same setting for all its arguments.</summary>
    public static string NameOf(string grainType) => grainType.Split('`')[0];

    /// <summary>Returns null for a register that holds no state.</summary>
    /// <exception cref="InvalidDataException">The register or its parts are damaged.</exception>
    public static async ValueTask<ScannedState?> ReadAsync(
        IRegisterClient registers, ListedRegister register, CancellationToken cancellationToken)
    {
        var (key, snapshot) = (register.Key, new Snapshot(register.ETag, register.Value));
        var stored = LargeValues.Open(key, snapshot);
        if (!stored.Exists || (stored.Manifest is null && !GrainStateRecord.HasKnownHead(stored.Inline.Span)))
        {
            return null;
        }

        // Only the value has the name of a hashed key.
        var name = key.Text;
        if (GrainStateKey.IsHashed(name)
            && await LargeValues.ReadAsync(registers, key, snapshot, cancellationToken) is { Exists: true } whole)
        {
            name = GrainStateRecord.Parse(key, whole.Payload, withContent: false).FullName ?? name;
        }

        return GrainStateKey.TryParse(name, out var parsed)
            ? new(register, stored, NameOf($"{parsed.Grain.Type}"), parsed.State)
            : null;
    }

    /// <summary>Returns what becomes of it; null if it does not expire by the record's settings.</summary>
    public Fate? FindFate(ExpiryRecord record) =>
        Register.Key.Text.StartsWith(record.Settings.DataPrefix, StringComparison.Ordinal)
            ? ExpiryRules.FindFate(Stored.Mark, record.Settings, record.Settings.Find(Type, State), record.Now)
            : null;

    /// <summary>Returns the time until it is due, if nobody uses it; null if it does not expire.</summary>
    public TimeSpan? FindTimeLeft(ExpiryRecord record) =>
        FindFate(record) is { } fate ? TimeSpan.FromMilliseconds(Math.Max(0, fate.Due - record.Now)) : null;
}
