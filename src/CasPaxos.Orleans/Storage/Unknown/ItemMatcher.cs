namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Finds, for the items of a state, what each was before the grain's edits. An item that has no evidence, or that two
/// items could be, counts as new. Pure.
/// </summary>
/// <remarks>
/// An object is itself. A struct has no identity, and a <c>with</c> expression makes a new one. So an item that is gone
/// lives on in a new one of its type that has, in this order: its instance of a text or object; its id; its values and
/// its place; its member or key, or else its values, if it is a struct; or its place and half of its values, if it is a
/// struct or a record.
/// </remarks>
internal sealed class ItemMatcher
{
    private readonly PayloadTree _before;
    private readonly PayloadTree _after;

    /// <summary>Has each pair in both directions.</summary>
    private readonly Dictionary<PayloadItem, PayloadItem> _partners = [];

    /// <summary>The items from before whose children were not yet compared with those of their partners.</summary>
    private readonly Queue<PayloadItem> _open = [];

    public ItemMatcher(PayloadTree before, PayloadTree after)
    {
        (_before, _after) = (before, after);
        PairSameObjects();
        PairBySharedInstances();
        var parents = new List<PayloadItem>();
        while (_open.Count > 0)
        {
            while (_open.TryDequeue(out var parent))
            {
                PairChildren(parent, _partners[parent]);
                parents.Add(parent);
            }

            PairMovedIds();

            // A struct that was edited in place may equal what another one was.
            parents.ForEach(parent => PairStructsInPlace(parent, _partners[parent]));
            if (_open.Count == 0)
            {
                PairMovedStructs();
            }

            // The weakest evidence comes last, and each new pair may give better evidence for its children.
            if (_open.Count == 0)
            {
                parents.ForEach(parent => PairEdited(parent, _partners[parent]));
                parents.Clear();
            }
        }
    }

    public static bool AreSameObject(PayloadItem one, PayloadItem? other) =>
        one.Instance is not null && ReferenceEquals(one.Instance, other?.Instance);

    /// <returns>Null for an item that is new, or gone.</returns>
    public PayloadItem? PartnerOf(PayloadItem item) => _partners.GetValueOrDefault(item);

    /// <summary>Any kind of collection may take the place of another.</summary>
    private static Type? KindOf(PayloadItem item) => item.IsContainer ? null : item.Type;

    private static bool AreExactCopies(PayloadItem before, PayloadItem after) =>
        before.Print.Exact == after.Print.Exact && before.IsEditedByCopy;

    private static List<PayloadMember> ListUnchanged(PayloadItem before, PayloadItem after) => before.Members.FindAll(
        was => after.Members.Exists(now => now.Slot == was.Slot && now.Print.Exact == was.Print.Exact));

    private static bool MayBeEdit(PayloadItem before, PayloadItem after) => before.IsEditedByCopy
        && before.Id == after.Id && 2 * ListUnchanged(before, after).Count >= before.Members.Count;

    private static UInt128 HashUnknown(PayloadItem item) => PayloadTree.Combine(
    [
        .. (item.Unknown ?? []).Select(static one => one.Hash),
        .. item.Children.Select(HashUnknown),
    ]);

    /// <summary>Returns the pairs with a key that no other item on either side has. Null is no key.</summary>
    private static List<(PayloadItem Before, PayloadItem After)> Join(
        IEnumerable<(PayloadItem Item, object? Key)> before, IEnumerable<(PayloadItem Item, object? Key)> after)
    {
        var found = ListUnique(after).ToDictionary(static one => one.Key, static one => one.First());
        return [.. ListUnique(before).Where(one => found.ContainsKey(one.Key))
            .Select(one => (one.First(), found[one.Key]))];

        static IEnumerable<IGrouping<(Type?, object?), PayloadItem>> ListUnique(
            IEnumerable<(PayloadItem Item, object? Key)> items) => items.Where(static one => one.Key is not null)
                .GroupBy(static one => (KindOf(one.Item), one.Key), static one => one.Item)
                .Where(static group => group.Count() == 1);
    }

    private static List<(PayloadItem Before, PayloadItem After)> Join(
        List<PayloadItem> before, List<PayloadItem> after, Func<PayloadItem, object?> key) =>
        Join(before.Select(one => (one, key(one))), after.Select(one => (one, key(one))));

    private bool IsFree(PayloadItem item) => !_partners.ContainsKey(item);

    /// <summary>The parts of a deleted object are deleted with it, even if a new object has equal ones.</summary>
    private bool MayHaveMoved(PayloadItem before) => before.Parent is { } parent && !IsFree(parent);

    private void Pair(PayloadItem before, PayloadItem after)
    {
        if (IsFree(before) && IsFree(after) && KindOf(before) == KindOf(after))
        {
            (_partners[before], _partners[after]) = (after, before);
            _open.Enqueue(before);
        }
    }

    private void Pair(
        IEnumerable<(PayloadItem Before, PayloadItem After)> pairs, Func<PayloadItem, PayloadItem, bool> fits)
    {
        foreach (var (before, after) in pairs)
        {
            if (IsFree(before) && IsFree(after) && fits(before, after))
            {
                Pair(before, after);
            }
        }
    }

    private void PairSameObjects()
    {
        var present = _after.Items.Where(static one => one.Instance is not null)
            .ToLookup(static one => one.Instance, ReferenceEqualityComparer.Instance);
        foreach (var before in _before.Items)
        {
            if (present[before.Instance].FirstOrDefault() is { } same)
            {
                Pair(before, same);
            }
        }

        if (_before.Items is [var root, ..] && _after.Items is [var next, ..])
        {
            Pair(root, next);
        }
    }

    /// <summary>A copy has the very instances of its original. A new object has its own, even if equal.</summary>
    private void PairBySharedInstances()
    {
        var pairs = Join(ListClues(_before), ListClues(_after)).Distinct().ToList();
        var uses = pairs.SelectMany(static pair => new[] { pair.Before, pair.After })
            .CountBy(static one => one).ToDictionary();
        Pair(pairs, (before, after) => uses[before] == 1 && uses[after] == 1 && before.Id == after.Id);

        IEnumerable<(PayloadItem, object?)> ListClues(PayloadTree tree) =>
            from item in tree.Items
            where IsFree(item)
            from member in item.Members
            where tree.IsOnlyHolder(member)
            select (item, (object?)(member.Slot, member.Print.Origin));
    }

    private void PairChildren(PayloadItem before, PayloadItem after)
    {
        if (!before.Children.Exists(IsFree))
        {
            return;
        }

        // If the parent or a sibling is the object that it was, an equal object was put there on purpose.
        var isRebuilt = !AreSameObject(before, after)
            && !after.Children.Exists(one => AreSameObject(one, PartnerOf(one)));
        Pair(Join(before.Children, after.Children, static one => one.Id), static (_, _) => true);
        Pair(
            Join(before.Children, after.Children, static one => one.Place),
            (was, now) => was.IsContainer || AreExactCopies(was, now)
                || (isRebuilt && was.Print.Value == now.Print.Value));

        var (list, next) = (ListUnplaced(before), ListUnplaced(after));
        if (list.Exists(IsFree) && next.Exists(IsFree))
        {
            PairInOrder(list, next, isRebuilt);
        }

        static List<PayloadItem> ListUnplaced(PayloadItem parent) =>
            parent.Children.FindAll(static one => one.Place is null);
    }

    private void PairInOrder(List<PayloadItem> before, List<PayloadItem> after, bool isRebuilt)
    {
        var exact = ListExact(before).Intersect(ListExact(after)).ToHashSet();
        var pairs = ListAlignment.Find(
            [.. before.Select(one => TokenOf(one, one, side: 1))],
            [.. after.Select(one => TokenOf(one, PartnerOf(one), side: 2))]);

        // If the explanation leaves out an item that is known to be still there, the list was reordered.
        var stayed = before.Count(one => PartnerOf(one) is { Place: null } now && now.Parent == after[0].Parent);
        if (pairs.Count(pair => !IsFree(before[pair.Before])) < stayed)
        {
            return;
        }

        foreach (var (from, to) in pairs)
        {
            // One equal object in another place does not make a refilled list the former one.
            if (from == to || 2 * pairs.Count > before.Count
                || (before[from].Type.IsValueType && AreExactCopies(before[from], after[to])))
            {
                Pair(before[from], after[to]);
            }
        }

        IEnumerable<UInt128> ListExact(List<PayloadItem> items) =>
            items.Where(one => IsFree(one) && one.IsEditedByCopy).Select(static one => one.Print.Exact);

        UInt128 TokenOf(PayloadItem item, PayloadItem? former, uint side) => item switch
        {
            _ when !IsFree(item) => (uint)former!.Node.Position,
            _ when exact.Contains(item.Print.Exact) => item.Print.Exact,
            _ when isRebuilt => PayloadTree.Combine(item.Print.Value),
            _ => PayloadTree.Combine(side, (uint)item.Node.Position),
        };
    }

    private void PairMovedIds()
    {
        // Ids that repeat are unique only within a parent, so elsewhere they need a second value.
        var local = ListRepeating(_before).Concat(ListRepeating(_after)).ToHashSet();
        Pair(
            Join(_before.Items, _after.Items, static one => one.Id),
            (was, now) => MayHaveMoved(was) && (!local.Contains(was.Type) || ShareValue(was, now)));

        static IEnumerable<Type> ListRepeating(PayloadTree tree) => tree.Items.Where(static one => one.Id is not null)
            .CountBy(static one => (one.Type, one.Id)).Where(static one => one.Value > 1)
            .Select(static one => one.Key.Type);

        static bool ShareValue(PayloadItem before, PayloadItem after) => before.Members.Exists(
            one => !one.IsEmpty && !one.HasFewValues && one.Print.Value != before.Id
                && after.Members.Exists(other => other.Slot == one.Slot && other.Print.Value == one.Print.Value));
    }

    /// <summary>A struct is known by its member or its key, unless it has another id.</summary>
    private void PairStructsInPlace(PayloadItem before, PayloadItem after)
    {
        if (before.Children.Exists(one => one.Type.IsValueType && IsFree(one)))
        {
            Pair(
                Join(before.Children, after.Children, static one => one.Place),
                static (was, now) => was.Type.IsValueType && (was.Id is null || was.Id == now.Id));
        }
    }

    private void PairMovedStructs()
    {
        var found = ListStructs(_after).ToLookup(static one => (one.Type, one.Print.Exact));
        var gone = ListStructs(_before).Where(MayHaveMoved).ToLookup(static one => (one.Type, one.Print.Exact));
        foreach (var twins in gone)
        {
            // Equal structs can only be exchanged if their unknown members are equal too.
            if (found[twins.Key].Count() <= twins.Count() && twins.Select(HashUnknown).Distinct().Count() == 1)
            {
                Pair(twins.Zip(found[twins.Key]), static (_, _) => true);
            }
        }

        IEnumerable<PayloadItem> ListStructs(PayloadTree tree) =>
            tree.Items.Where(one => one.Type.IsValueType && IsFree(one));
    }

    private void PairEdited(PayloadItem before, PayloadItem after)
    {
        if (!before.Children.Exists(IsFree))
        {
            return;
        }

        Pair(
            Join(before.Children, after.Children, static one => one.Place),
            static (was, now) => MayBeEdit(was, now)
                && ListUnchanged(was, now).Exists(static one => !one.IsEmpty && !one.HasFewValues));

        // A list names no places, so the first member must tell the item from its siblings.
        var firsts = before.Children.Where(static one => one.Members.Count > 0)
            .CountBy(static one => one.Members[0].Print.Exact).ToDictionary();
        Pair(
            Join(ListPlaces(before, static one => one), ListPlaces(after, PartnerOf)),
            (was, now) => was.IsContainer || (was.Members is [{ HasFewValues: false } first, ..]
                && firsts[first.Print.Exact] == 1 && (!first.IsEmpty || firsts.Count > 1) && MayBeEdit(was, now)));
    }

    /// <summary>Names the free items of a list by the last paired item before them, and their first member.</summary>
    private List<(PayloadItem, object?)> ListPlaces(PayloadItem list, Func<PayloadItem, PayloadItem?> former)
    {
        var places = new List<(PayloadItem, object?)>();
        var (anchor, distance) = (default(PayloadItem), 0u);
        foreach (var item in list.Children.Where(static one => one.Place is null))
        {
            if (IsFree(item))
            {
                places.Add((item, (anchor, item.Members.FirstOrDefault()?.Print.Exact ?? distance++)));
            }
            else
            {
                (anchor, distance) = (former(item), 0);
            }
        }

        return places;
    }
}
