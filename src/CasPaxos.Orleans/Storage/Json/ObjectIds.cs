using System.Globalization;
using Newtonsoft.Json.Serialization;

namespace CasPaxos.Orleans.Storage;

/// <summary>Numbers the objects of one write, also those that Newtonsoft writes.</summary>
/// <param name="reserved">The numbers that carried members have.</param>
internal sealed class ObjectIds(IReadOnlySet<int>? reserved = null) : IReferenceResolver
{
    private readonly Dictionary<object, (string Id, int Number, bool IsSkipped)> _ids =
        new(ReferenceEqualityComparer.Instance);

    public int Last { get; private set; }

    /// <returns>Null if the object has no id.</returns>
    public string? Find(object value) => _ids.TryGetValue(value, out var known) ? known.Id : null;

    /// <summary>
    /// Returns the id by which a place can refer to an object; null if the object must be written. Orleans cannot
    /// follow a reference into a member that it skips, so it gets such an object again.
    /// </summary>
    public string? FindReference(object value, bool isSkipped) =>
        value is not ValueType && _ids.TryGetValue(value, out var known) && (isSkipped || !known.IsSkipped)
            ? known.Id
            : null;

    /// <summary>Returns a new id, in the form that <see cref="JsonHead"/> describes.</summary>
    /// <param name="value">Null if nothing will refer to it.</param>
    /// <param name="isSkipped">True if Orleans' own read skips this place.</param>
    /// <param name="comparer">The name of a collection's comparer.</param>
    public string Add(object? value, bool isSkipped, string? comparer = null)
    {
        do
        {
            Last++;
        }
        while (reserved?.Contains(Last) == true);

        var id = Last.ToString(CultureInfo.InvariantCulture);
        var isShared = value is not (null or ValueType);
        id = isShared && Find(value!) is { } original ? $"{id}={original}" : comparer is null ? id : $"{id}:{comparer}";
        if (isShared)
        {
            _ids[value!] = (id, Last, isSkipped);
        }

        return id;
    }

    /// <summary>Forgets the objects of a member that is left out after all.</summary>
    public void RemoveAfter(int last)
    {
        foreach (var (value, known) in _ids)
        {
            if (known.Number > last)
            {
                _ids.Remove(value);
            }
        }
    }

    string IReferenceResolver.GetReference(object context, object value) => Find(value) ?? Add(value, isSkipped: false);

    bool IReferenceResolver.IsReferenced(object context, object value) => _ids.ContainsKey(value);

    void IReferenceResolver.AddReference(object context, string reference, object value) =>
        throw new NotSupportedException();

    object IReferenceResolver.ResolveReference(object context, string reference) => throw new NotSupportedException();
}
