using System.Runtime.CompilerServices;
using System.Text.Json;

namespace CasPaxos.Orleans.Storage;

/// <summary>Looks for each value of a stored JSON payload in a rewritten one. That may have more members.</summary>
internal sealed class JsonComparison(string type, JsonPayload before, JsonPayload after)
{
    private const int LossesMax = 100;

    private readonly List<MemberLoss> _losses = [];

    /// <summary>The pairs of ids that were compared. Objects may refer to each other in a cycle.</summary>
    private readonly HashSet<(string, string)> _visited = [];

    /// <returns>Null if the payloads are nested too deeply, or have a text or number that .NET cannot parse.</returns>
    public static IReadOnlyList<MemberLoss>? TryFindLosses(Type type, JsonPayload before, JsonPayload after)
    {
        var comparison = new JsonComparison(MemberLoss.NameOf(type), before, after);
        try
        {
            comparison.Compare(before.Root, after.Root, new JsonSite(type));
            return comparison._losses;
        }
        catch (Exception failure)
            when (failure is InsufficientExecutionStackException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }

    private void Compare(JsonElement stored, JsonElement written, JsonSite site)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        (stored, written) = (before.Resolve(stored), after.Resolve(written));
        if (JsonPayload.IdOf(stored) is { } id && JsonPayload.IdOf(written) is { } other && !_visited.Add((id, other)))
        {
            return;
        }

        var name = JsonPayload.ClassOf(written);
        if ((name is null ? site.Contract.FindDerived(written) : JsonContract.FindType(name)) is { } actual)
        {
            site = site with { Contract = JsonContract.Of(actual) };
        }

        (stored, written) = (JsonPayload.Unwrap(stored), JsonPayload.Unwrap(written));
        switch (stored.ValueKind, written.ValueKind)
        {
            case (JsonValueKind.Object, JsonValueKind.Object):
                CompareObjects(stored, written, site);
                break;
            case (JsonValueKind.Array, JsonValueKind.Array):
                CompareArrays([.. stored.EnumerateArray()], [.. written.EnumerateArray()], site);
                break;
            case var _ when !JsonScalars.AreSame(stored, written, site.Contract.Type):
                Add(JsonScalars.IsDefault(written) ? LossKind.Dropped : LossKind.Changed, site);
                break;
        }
    }

    private void CompareObjects(JsonElement stored, JsonElement written, JsonSite site)
    {
        var kept = new Dictionary<string, JsonElement>();
        foreach (var property in written.EnumerateObject())
        {
            kept[property.Name] = property.Value;
        }

        var storedClass = JsonPayload.ClassOf(stored);
        var hasKeys = site.Contract.ItemType is not null
            || (storedClass?.StartsWith("System.Collections.", StringComparison.Ordinal) == true
                && !storedClass.StartsWith("System.Collections.Generic.KeyValuePair", StringComparison.Ordinal));
        foreach (var property in stored.EnumerateObject())
        {
            var (name, value) = (property.Name, property.Value);
            if (name is "$id" || (name is "$type" && storedClass is not null))
            {
                continue;
            }

            var inner = hasKeys ? site.Item : site.Enter(name);
            var member = hasKeys ? null : site.Contract.Find(name);
            var keptName = member is null || kept.ContainsKey(name)
                ? name
                : kept.Keys.FirstOrDefault(one => ReferenceEquals(site.Contract.Find(one), member), name);
            if (kept.TryGetValue(keptName, out var rewritten))
            {
                Compare(value, rewritten, inner);
            }
            else if (hasKeys || !(MayBeOmitted(value, member) || site.Contract.IsRemoved(name)))
            {
                Add(LossKind.Dropped, inner);
            }
        }
    }

    /// <summary>A serializer may omit the default value of a member that the type still has.</summary>
    private static bool MayBeOmitted(JsonElement value, JsonContract.Member? member) =>
        value.ValueKind == JsonValueKind.Null
        || (member is { Type.IsValueType: true } && Nullable.GetUnderlyingType(member.Type) is null
            && JsonScalars.IsDefault(value));

    private void CompareArrays(List<JsonElement> stored, List<JsonElement> written, JsonSite site)
    {
        if (stored.Count != written.Count)
        {
            Add(written is [] ? LossKind.Dropped : LossKind.Changed, site);
            return;
        }

        var item = site.Item;
        if (site.Contract.IsUnordered)
        {
            // Only the members that both sides have can bring the items of two sets into the same order.
            var shared = NamesIn(stored, before).Intersect(NamesIn(written, after)).ToHashSet();
            stored = [.. stored.OrderBy(one => SortKey(one, before, shared), StringComparer.Ordinal)];
            written = [.. written.OrderBy(one => SortKey(one, after, shared), StringComparer.Ordinal)];
        }

        for (var index = 0; index < stored.Count; index++)
        {
            Compare(stored[index], written[index], item);
        }
    }

    private static IEnumerable<string> NamesIn(List<JsonElement> items, JsonPayload payload) =>
        items.SelectMany(item => ScalarsOf(item, payload)).Select(static one => one.Path);

    private static string SortKey(JsonElement item, JsonPayload payload, HashSet<string> shared) => string.Join(
        '\n',
        ScalarsOf(item, payload).Where(one => shared.Contains(one.Path))
            .Select(static one => $"{one.Path}={JsonScalars.SortKey(one.Value)}").Order(StringComparer.Ordinal));

    private static IEnumerable<(string Path, JsonElement Value)> ScalarsOf(
        JsonElement value, JsonPayload payload, string path = "", int levels = 3) =>
        JsonPayload.Unwrap(payload.Resolve(value)) switch
        {
            { ValueKind: JsonValueKind.Object or JsonValueKind.Array } when levels == 0 => [],
            { ValueKind: JsonValueKind.Object } members => members.EnumerateObject()
                .Where(static one => one.Name != "$id")
                .SelectMany(one => ScalarsOf(one.Value, payload, $"{path}.{one.Name}", levels - 1)),
            { ValueKind: JsonValueKind.Array } items =>
                items.EnumerateArray().SelectMany(one => ScalarsOf(one, payload, path, levels - 1)),
            var scalar => [(path, scalar)],
        };

    private void Add(LossKind kind, JsonSite site)
    {
        var loss = new MemberLoss(site.IsComputed ? LossKind.Recomputed : kind, type, site.Path);
        if (_losses.Count < LossesMax && !_losses.Contains(loss))
        {
            _losses.Add(loss);
        }
    }
}
