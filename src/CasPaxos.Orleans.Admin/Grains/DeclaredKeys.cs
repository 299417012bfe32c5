using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Storage;

/// <summary>What is known about the keys of a grain type. Only integer keys are written in other digits.</summary>
internal enum KeyForm
{
    Unknown,

    /// <summary>Its class has integer keys, with or without an extension.</summary>
    Integer,

    /// <summary>Its class has strings or Guids.</summary>
    Text,

    /// <summary>Its class or its stored keys show both, for example after a change of the class.</summary>
    Mixed,

    /// <summary>No silo has declared it, but one of its stored keys is no integer.</summary>
    ProbablyText,
}

/// <summary>One kind of keys that a grain class has.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Type">The grain type, without type arguments.</param>
/// <param name="IsInteger">False for strings and Guids.</param>
/// <param name="IsGuid">A class with Guids has a second entry with this, because commands treat them as text.</param>
internal sealed record DeclaredKey(string Service, string Type, bool IsInteger, bool IsGuid = false);

/// <summary>
/// The kinds of keys that silos have found in their grain classes, for commands, which cannot see those. Nothing is
/// ever removed, because the grains of a former class may still have data.
/// </summary>
internal sealed record DeclaredKeys(IReadOnlyList<DeclaredKey> Keys)
{
    public static SystemRecord<DeclaredKeys> In(RegisterClient registers) => new(registers, Exporter.GrainKeysRecord);

    /// <summary>Returns null for the backup of a cluster in which no silo had declared any.</summary>
    public static DeclaredKeys? In(ExportHeader backup) =>
        backup.GrainKeys is null ? null : Documents.Read<DeclaredKeys>(Documents.Write(backup.GrainKeys));

    public static IEnumerable<DeclaredKey> Of(string service, GrainType type, Type grainClass)
    {
        if (Has<IGrainWithIntegerKey>() || Has<IGrainWithIntegerCompoundKey>())
        {
            yield return new(service, NameOf(type), IsInteger: true);
        }

        if (Has<IGrainWithStringKey>() || Has<IGrainWithGuidKey>() || Has<IGrainWithGuidCompoundKey>())
        {
            yield return new(service, NameOf(type), IsInteger: false);
        }

        if (Has<IGrainWithGuidKey>() || Has<IGrainWithGuidCompoundKey>())
        {
            yield return new(service, NameOf(type), IsInteger: false, IsGuid: true);
        }

        bool Has<T>() => grainClass.IsAssignableTo(typeof(T));
    }

    /// <summary>Writes only if the record lacks one of them.</summary>
    public static Task AddAsync(RegisterClient registers, IReadOnlyList<DeclaredKey> keys, CancellationToken stop) =>
        In(registers).UpdateAsync(
            found => keys.Except(found?.Keys ?? []).Any() ? new([.. (found?.Keys ?? []).Union(keys)]) : null, stop);

    public KeyForm KindOf(string service, GrainType type) =>
        (Keys.Contains(new(service, NameOf(type), true)), Keys.Contains(new(service, NameOf(type), false))) switch
        {
            (true, true) => KeyForm.Mixed,
            (true, false) => KeyForm.Integer,
            (false, true) => KeyForm.Text,
            _ => KeyForm.Unknown,
        };

    public bool HadGuids(string service, GrainType type) => Keys.Contains(new(service, NameOf(type), false, true));

    /// <summary>Leaves out the arguments of a generic type.</summary>
    public static string NameOf(GrainType type) => $"{type}".Split("[[")[0];
}
