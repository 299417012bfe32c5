using System.Collections;
using System.Runtime.CompilerServices;
using Orleans.Serialization.Codecs;

namespace CasPaxos.Orleans.Storage;

/// <summary>A stored field that the type of its object does not have in this build.</summary>
internal sealed record UnknownField(
    WireField Owner, int Group, WireField Field, ShapeMember Member, MemberProblem Loss) : UnknownMember(Loss)
{
    public override bool IsEmpty => Field.IsEmpty;

    public override UInt128 Hash => WireNodes.HashOf(Field);
}

/// <summary>
/// Walks a payload with the types that have written it and the types that would read it. It follows the stored values,
/// so a change of a type matters only to the states that contain the type.
/// </summary>
internal sealed class ShapeComparison
{
    private const string Retype = "Restore its type, and add a member with a new id for the new type.";

    private readonly BinaryInspector _types;
    private readonly Dictionary<WireTypeName, Type?> _named = [];

    public ShapeComparison(BinaryInspector types, StoredShape shape, Type type, ReadOnlyMemory<byte> payload)
    {
        _types = types;
        (Shape, Declared) = (shape, type);
        try
        {
            Root = WireField.Parse(payload);
            Compare(Root, shape.Root, types.ShapeOf(type).Root, new(type, ""));
        }
        catch (Exception failure) when (failure is FormatException or InsufficientExecutionStackException)
        {
            Refuse(new(type, ""), "is damaged or nested too deeply. Restore the state from a backup.");
        }
    }

    public StoredShape Shape { get; }

    /// <summary>The type as which the payload is read.</summary>
    public Type Declared { get; }

    /// <summary>Null if the payload is damaged.</summary>
    public WireField? Root { get; }

    public HashSet<MemberProblem> Problems { get; } = [];

    /// <summary>Includes the empty ones, which are no problem.</summary>
    public List<UnknownField> UnknownFields { get; } = [];

    /// <summary>The objects and collections that a read creates.</summary>
    public Dictionary<WireField, (ShapeType Stored, ShapeType Present)> Objects { get; } = [];

    /// <summary>For each floating-point number that is now a decimal, the field to read in its place.</summary>
    public Dictionary<WireField, WireField> Substitutes { get; } = [];

    private static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
        : type.Name;

    private static bool AreDistinctValues(List<WireField>? items, ShapeType set) =>
        set.Arguments is [{ Kind: ShapeKind.Value, Name: var name }]
        && items?.Select(one => WireValues.TryDecode(one.Content, name)).OfType<IComparable>().Distinct().Count()
            == items?.Count;

    private void Refuse(Site site, string reason) =>
        Problems.Add(new(MemberProblemKind.Unreadable, NameOf(site.Type), site.Member, reason));

    private void RefuseType(Site site, ShapeType stored, ShapeType present)
    {
        var was = stored.Kind switch
        {
            ShapeKind.Value => stored.Name,
            ShapeKind.Collection => "another kind of collection",
            _ => "another type",
        };
        Refuse(site, $"was stored as {was}, and would not keep its value as {NameOf(present.Runtime!)}. {Retype}");
    }

    private void Compare(WireField field, ShapeType declaredThen, ShapeType declaredNow, Site site)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (declaredNow.Kind == ShapeKind.Nullable)
        {
            if (!field.IsNull)
            {
                Compare(field, declaredThen, declaredNow.Arguments[0], site);
            }

            return;
        }

        if (declaredNow.Kind == ShapeKind.Unknown
            || (field.Kind == WireKind.Reference && !MustFollow(field, declaredNow, site)))
        {
            return;
        }

        var header = field.Content.Type ?? field.Type;
        var present = Resolve(header, declaredNow, site);
        var stored = Shape.Resolve(header, declaredThen);
        if (stored.Kind == ShapeKind.OneOf)
        {
            stored = UnlinkedTypes.Choose(stored, field.Content, present);
        }

        CompareContent(field.Content, stored, present, site);
    }

    /// <summary>Checks a reference, and returns true if its target remains to be compared.</summary>
    private bool MustFollow(WireField reference, ShapeType declared, Site site)
    {
        var type = declared.Runtime!;

        // Memory<T> and its like are structs that are stored like arrays.
        if (type.IsValueType && declared.Name != WireCollection.List)
        {
            Refuse(site, $"was stored as null or as a shared object, which {NameOf(type)} cannot be. {Retype}");
            return false;
        }

        if (reference.Target is not { } target)
        {
            return false;
        }

        if (Objects.TryGetValue(target, out var first))
        {
            if (first.Present.Runtime is { IsClass: true } actual && type.IsClass && !actual.IsAssignableTo(type)
                && (first.Present.Kind == ShapeKind.Members || (actual.IsAssignableTo(typeof(IEnumerable))
                    && reference.Type is null && target.Type is null)))
            {
                Refuse(site, $"shares its object with a member that now has another type. {Retype}");
            }

            return false;
        }

        // Orleans reads a skipped object again when it is needed, and then counts the names inside it twice.
        if (declared.Kind != ShapeKind.Value && UnknownFields.Count > 0
            && target.Flatten().Exists(one => one != target && one.Type?.Position == one.Position))
        {
            Refuse(site, "shares its object with a member that this build does not have. Restore that member.");
        }

        return true;
    }

    /// <summary>Returns the type that reads a field. The codecs of final types ignore the type in a header.</summary>
    private ShapeType Resolve(WireTypeName? header, ShapeType declared, Site site)
    {
        var type = declared.Runtime!;
        var isOpen = declared.Kind switch
        {
            ShapeKind.Members => !type.IsSealed,
            ShapeKind.Collection => type.IsInterface,
            _ => declared.Kind == ShapeKind.Abstract,
        };
        if (header is null || !isOpen)
        {
            return declared;
        }

        if (!_named.TryGetValue(header, out var named))
        {
            _named[header] = named = _types.FindType(header);
        }

        if (named is null)
        {
            Refuse(site, $"contains the type '{header.Text}', which this build does not have. Restore the type, " +
                "with its former name or [Alias].");
            return ShapeType.Unknown;
        }

        // A header may also name the codec of a value.
        if (!named.IsAssignableTo(type) && !named.IsAssignableTo(typeof(IAddressable))
            && !named.IsAssignableTo(typeof(IFieldCodec)) && !named.IsPrimitive)
        {
            Refuse(site, $"contains a {NameOf(named)}, which is no {NameOf(type)}. {Retype}");
        }

        return _types.ShapeOf(named).Root;
    }

    private void CompareContent(WireField field, ShapeType stored, ShapeType present, Site site)
    {
        if (present is { Kind: ShapeKind.Value, Name: "Decimal" }
            && ValueChange.FindDecimal(field, stored) is { } number)
        {
            Substitutes[field] = WireField.Of(number);
        }

        switch (present.Kind)
        {
            case ShapeKind.Abstract when field is not { Kind: WireKind.Bytes, Bytes.IsEmpty: true }
                || stored.Kind != ShapeKind.Unknown:
            case ShapeKind.Value when !ValueChange.Keeps(field, stored, present):
            case ShapeKind.Collection when field.Groups.Count != 1:
            case ShapeKind.Members when field.Kind != WireKind.Fields
                || stored.Kind is ShapeKind.Value or ShapeKind.Collection:
                RefuseType(site, stored, present);
                break;
            case ShapeKind.Value when ValueChange.IsRenumbered(field, stored, present):
                Refuse(site, $"has a constant of {present.Runtime!.Name} whose number has changed. Give the " +
                    "constants their former numbers.");
                break;
            case ShapeKind.Collection when Objects.TryAdd(field, (stored, present)):
                // The codec of a collection writes only the items of a class that derives from it.
                var items = stored.Groups.Count > 1 ? stored.BaseCollection ?? ShapeType.Unknown : stored;
                CompareItems(field.Groups[0], items, present, site);
                break;
            case ShapeKind.Members when Objects.TryAdd(field, (stored, present)):
                // Format 1 has the wrong groups for some types, and the position of a parameter in place of its id.
                var isReliable = stored.Groups.Count == field.Groups.Count && !(stored.IsFirstFormat
                    && _types.ShapeOf(present.Runtime!).HasNumberedParameters);
                CompareMembers(field, isReliable ? stored : ShapeType.Unknown, present, site);
                break;
        }
    }

    private void CompareItems(List<WireField> fields, ShapeType stored, ShapeType present, Site site)
    {
        if (WireCollection.Find(present.Name) is not { } layout)
        {
            return;
        }

        var items = layout.TryList(fields);
        var isSame = stored.Kind == ShapeKind.Unknown || (WireCollection.Find(stored.Name) is { } former
            && WireCollection.TryListStored(stored, fields)?.Count == items?.Count
            && (items is [] || (former.Arity == layout.Arity
                && (former.IsSet || !layout.IsSet || !layout.IsWrapped || AreDistinctValues(items, present)))));
        if (items is null || !isSame)
        {
            RefuseType(site, stored, present);
            return;
        }

        foreach (var (index, item) in items.Index())
        {
            var argument = index % layout.Arity;
            Compare(
                item, stored.Arguments.ElementAtOrDefault(argument) ?? stored, present.Arguments[argument], site);
        }
    }

    private void CompareMembers(WireField owner, ShapeType stored, ShapeType present, Site site)
    {
        if ((owner.Groups.Count != present.Groups.Count && !KeepsPlaces(owner, present))
            || (stored.BaseCollection is not null && present.BaseCollection is null))
        {
            var names = owner.Groups.SelectMany((group, index) => group.Select(
                field => (stored.Find(index, field.Id) ?? ShapeMember.Unnamed(field.Id)).Name));
            foreach (var name in names.DefaultIfEmpty(""))
            {
                Refuse(new(present.Runtime!, name), "was stored before its type changed between class and record, or " +
                    "gained or lost a base type. Restore the former kind of type and its base types.");
            }

            return;
        }

        foreach (var (index, group) in owner.Groups.Index())
        {
            if (index == 0 && present.BaseCollection is { } collection)
            {
                var former = stored.BaseCollection ?? (stored.Groups is [[_, ..], ..] ? stored : ShapeType.Unknown);
                CompareItems(group, former, collection, site);
                continue;
            }

            foreach (var field in group)
            {
                CompareMember(owner, index, field, stored, present, site);
            }
        }
    }

    /// <summary>
    /// Orleans reads the members of a class as the parameters of a record. On the way back, it leaves the end of the
    /// record unread, which is harmless only if nothing follows.
    /// </summary>
    private bool KeepsPlaces(WireField owner, ShapeType present) => present.BaseCollection is null
        && owner.Groups[0].TrueForAll(field => present.Find(0, field.Id) is not null)
        && (owner.Groups, present.Groups.Count) switch
        {
            ([_], 2) => GeneratedMembers.ListGroups(present.Runtime!).Count == 2,
            ([_, []], 1) => owner == Root,
            _ => false,
        };

    private void CompareMember(
        WireField owner, int group, WireField field, ShapeType stored, ShapeType present, Site outer)
    {
        var was = stored.Find(group, field.Id) ?? ShapeMember.Unnamed(field.Id);
        var now = present.Find(group, field.Id);
        var type = present.Runtime!;

        // The member around a tuple says more than "Item1".
        var isTuple = type.Assembly == typeof(ValueTuple).Assembly;
        if (MemberChange.FindMove(owner, stored, was, present, now) is { } move)
        {
            Refuse(new(type, was.Name), move);
        }
        else if (isTuple && (now is null || owner.Groups[0].Count != present.Groups[0].Count))
        {
            RefuseType(outer, stored, present);
        }
        else if (now is not null)
        {
            Compare(field, was.Type, now.Type, isTuple ? outer : new(type, now.Name));
        }
        else if (!MemberChange.IsRemoved(present, was.Name))
        {
            var loss = MemberProblem.Dropped(NameOf(type), was.Name);
            UnknownFields.Add(new(owner, group, field, was, loss));
            if (!field.IsEmpty)
            {
                Problems.Add(loss);
            }
        }
    }

    private readonly record struct Site(Type Type, string Member);
}
