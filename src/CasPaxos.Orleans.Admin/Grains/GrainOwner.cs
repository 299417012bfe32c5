using System.Text.Json;
using System.Text.Json.Serialization;

namespace CasPaxos.Orleans.Storage;

/// <summary>The grain that a register belongs to. Commands print it as JSON.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Id">The grain.</param>
/// <param name="Kind">What the register holds.</param>
/// <param name="Name">The name of the state, the reminder or the journal storage.</param>
internal sealed record GrainOwner(
    string Service,
    [property: JsonIgnore] GrainId Id,
    [property: JsonIgnore] GrainKind Kind,
    [property: JsonIgnore] string Name = "")
{
    public string Type => $"{Id.Type}";

    public string Key => $"{Id.Key}";

    /// <summary>Names the register for people, such as "state basket".</summary>
    public string What => Kind.Describe(Name);

    public string Grain => $"{Type}/{Key}";

    public bool IsState => Kind is GrainStateKind;

    /// <summary>Returns null for a register of no grain.</summary>
    /// <param name="key">The register.</param>
    /// <param name="value">May be empty, unless the key has a hash in place of the grain.</param>
    public static GrainOwner? Of(string key, ReadOnlyMemory<byte> value)
    {
        try
        {
            return (StoredKinds.Of(key) as GrainKind)?.FindOwner(key, value);
        }
        catch (Exception wrong) when (wrong is FormatException or InvalidDataException or JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns its type. For a journal, each slash may end the type, and the longest comes first.</summary>
    public IEnumerable<GrainType> ListPossibleTypes() => Kind is not JournalKind
        ? [Id.Type]
        : Grain.Index().Where(static one => one.Item == '/').Reverse()
            .Select(slash => GrainType.Create(Grain[..slash.Index]));
}
