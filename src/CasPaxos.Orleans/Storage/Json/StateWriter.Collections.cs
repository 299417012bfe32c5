using Newtonsoft.Json;

namespace CasPaxos.Orleans.Storage;

internal sealed partial class StateWriter
{
    private void WriteCollection(object value, CollectionShape shape, JsonPlace place, JsonMember? member)
    {
        if (shape.Keys is not null && TryWriteReference(value))
        {
            return;
        }

        var isFilled = member?.IsFilledByOrleans(value) == true;
        if (ChooseForm(shape, place, isFilled) is not var (form, isNamed))
        {
            WriteWithoutForm(value, shape, place);
            return;
        }

        var comparer = NameComparer(value, shape, form, member);
        var items = shape.Items.List(value);
        var item = place.Enter(form.Item);
        var hasId = form.Keys is null ? comparer is not null : form.TakesId || (isFilled && form == shape);
        HasDoubt |= !shape.IsOfLibrary && !shape.Type.Name.StartsWith('<');
        if (form.Keys is null && !isNamed && !hasId)
        {
            WriteItems(items, item, keys: null);
            return;
        }

        Open('{');
        WriteId(hasId ? ids.Add(form.Keys is null ? null : value, _at.IsSkipped, comparer) : null);
        WriteType(isNamed ? form : null);
        if (form.Keys is { } keys && (keys.IsText || !items.Any()))
        {
            WriteEntries(items, item, keys);
        }
        else
        {
            Separate().Append("\"$values\":");
            WriteItems(items, item, form.Keys);
        }

        Close('}');
    }

    /// <summary>
    /// Returns the class that a read is to create. That of a collection expression or of a query cannot be created, and
    /// one that Orleans does not allow cannot be named.
    /// </summary>
    private (CollectionShape Form, bool IsNamed)? ChooseForm(CollectionShape shape, JsonPlace place, bool isFilled)
    {
        var form = isFilled || (shape.Items.CanCreate && IsRead(shape)) ? shape
            : shape.IsOfLibrary ? shape.StandInFor(place.Declared)
            : null;
        var kind = shape.Keys is null ? TypeNameHandling.Arrays : TypeNameHandling.Objects;
        if (form is { IsAllowed: true } && place.WantsName(form, kind))
        {
            return (form, true);
        }

        if (place.Shape is not CollectionShape declared || (declared.Keys is null) != (shape.Keys is null))
        {
            return null;
        }

        var isCreated = declared.Items.CanCreate || declared.StandInFor(place.Declared) is not null;
        return form == declared || (shape.IsOfLibrary && isCreated && (isFilled || IsRead(declared)))
            ? (declared, false)
            : null;

        bool IsRead(CollectionShape one) => _at.IsSkipped || one.IsReadByOrleans;
    }

    private void WriteWithoutForm(object value, CollectionShape shape, JsonPlace place)
    {
        if (!shape.IsReadByOrleans)
        {
            throw Refusal(
                $"A read cannot create its {MemberLoss.NameOf(shape.IsOfLibrary ? place.Declared : shape.Type)}. " +
                "Store it as a List, a HashSet, a Dictionary or an array, or give the member a [JsonConverter].");
        }

        WriteForeign(value, shape.IsAllowed || shape == place.Shape ? shape : throw NotAllowed(shape), place);
    }

    /// <summary>Returns the name of a comparer that the read would not get from the member's initial value.</summary>
    private string? NameComparer(object value, CollectionShape shape, CollectionShape form, JsonMember? member)
    {
        var comparer = shape.ComparerOf(value);
        if (!shape.IsOfLibrary || CollectionShape.AreAlike(comparer, form.InitialComparerOf(member)))
        {
            return null;
        }

        var name = form.TakesId ? CollectionShape.NameOf(comparer) : null;
        HasDoubt |= name is null;
        return name;
    }

    /// <summary>With keys, the items are pairs, which only we can read.</summary>
    private void WriteItems(IEnumerable<KeyValuePair<object?, object?>> items, JsonPlace item, KeyText? keys)
    {
        if (keys is not null && !_at.IsSkipped)
        {
            throw Refusal(
                $"The keys of a dictionary are stored as text, and no {MemberLoss.NameOf(keys.Place.Declared)} can " +
                "be read from that. Use a string as the key, or give the key's type a TypeConverter.");
        }

        Open('[');
        foreach (var (key, value) in items)
        {
            Separate();
            if (keys is null)
            {
                Write(value, item, member: null);
                continue;
            }

            Open('{');
            _json.Append("\"Key\":");
            Write(key, keys.Place, member: null);
            _json.Append(",\"Value\":");
            Write(value, item, member: null);
            Close('}');
        }

        Close(']');
    }

    /// <summary>A read would take a first key such as <c>$type</c> for its own, so those wait for another.</summary>
    private void WriteEntries(IEnumerable<KeyValuePair<object?, object?>> items, JsonPlace item, KeyText keys)
    {
        var waiting = default(List<(string Name, object? Value)>);
        var isFirst = true;
        foreach (var (key, value) in items)
        {
            var name = keys.Write(key!);
            HasDoubt |= !keys.IsExact;
            if (isFirst && JsonHead.IsReserved(name))
            {
                (waiting ??= []).Add((name, value));
                continue;
            }

            isFirst = false;
            WriteEntry(name, value, item);
        }

        if (waiting is not null && isFirst)
        {
            throw Refusal(
                $"Its dictionary has only keys that Orleans' JSON reserves, such as '{waiting[0].Name}'. Add " +
                "another key, or rename it.");
        }

        foreach (var (name, value) in waiting ?? [])
        {
            WriteEntry(name, value, item);
        }
    }

    private void WriteEntry(string name, object? value, JsonPlace item)
    {
        ScalarText.Write(Separate(), name);
        _json.Append(':');
        Write(value, item, member: null);
    }
}
