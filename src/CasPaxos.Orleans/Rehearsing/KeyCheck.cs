using System.Globalization;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Finds stored keys by which a grain class would no longer be called. Pure.</summary>
internal sealed class KeyCheck(Type grain, KeyForm recorded, bool hadGuids)
{
    private readonly bool _isInteger = grain.IsAssignableTo(typeof(IGrainWithIntegerKey));
    private readonly bool _isIntegerCompound = grain.IsAssignableTo(typeof(IGrainWithIntegerCompoundKey));
    private readonly bool _isGuid = grain.IsAssignableTo(typeof(IGrainWithGuidKey));
    private readonly bool _isGuidCompound = grain.IsAssignableTo(typeof(IGrainWithGuidCompoundKey));
    private readonly bool _isString = grain.IsAssignableTo(typeof(IGrainWithStringKey));

    private bool HasIntegers => _isInteger || _isIntegerCompound;

    private bool HasGuids => _isGuid || _isGuidCompound;

    /// <returns>Null if the grain with this key still finds its data.</returns>
    public Observation? FindProblem(IdSpan key)
    {
        var parts = $"{key}".Split('+', 2);
        var isInteger = long.TryParse(parts[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var number)
            && parts[0] == number.ToString("X", CultureInfo.InvariantCulture);
        var isGuid = Guid.TryParseExact(parts[0], "N", out var guid) && parts[0] == $"{guid:N}";
        var fits = _isString || !(HasIntegers || HasGuids)
            || (isInteger && (parts.Length == 1 ? _isInteger : _isIntegerCompound))
            || (isGuid && (parts.Length == 1 ? _isGuid : _isGuidCompound));

        // The integer 10 is stored as A. So a string finds another grain's data, or none, although any key fits it.
        var former = !fits ? "is of another kind"
            : isInteger && _isString && !HasIntegers && recorded is KeyForm.Integer or KeyForm.Mixed
                ? "may be an integer, as the class once had"
            : isInteger && HasIntegers && !_isString && !HasGuids && !hadGuids
                && recorded is KeyForm.Text or KeyForm.Mixed
                ? "may be a string, as the class once had"
            : isGuid && _isString && !HasGuids && hadGuids ? "may be a Guid, as the class once had"
            : null;
        return former is null ? null : new(
            FindingKind.Unclaimed,
            "",
            "key",
            $"{MemberLoss.NameOf(grain)} has {Describe()} keys, but the stored key {former}. Keep the kind of key, " +
            "or copy the data to the new grains.");
    }

    private string Describe() =>
        _isString ? "string" : _isInteger ? "integer" : _isGuid ? "Guid" : HasGuids ? "compound Guid" : "compound";
}
