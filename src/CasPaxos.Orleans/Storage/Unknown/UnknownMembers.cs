using System.Runtime.CompilerServices;

namespace CasPaxos.Orleans.Storage;

/// <summary>Follows the items of one state from write to write, with the members that this build lacks.</summary>
/// <remarks>
/// The members of the state itself stay with the state. Those of an inner item stay with that item, or with what
/// <see cref="ItemMatcher"/> finds to be its copy. Any other item that is gone counts as deleted.
/// </remarks>
internal sealed class UnknownMembers
{
    private readonly HashSet<Type> _ownerTypes;

    /// <summary>The members of each object that the state has had. It may leave the state and return later.</summary>
    private readonly ConditionalWeakTable<object, UnknownMember[]> _byObject = [];

    /// <summary>The state at its last read or write.</summary>
    private PayloadTree _last;

    /// <param name="read">The payload that was just read.</param>
    public UnknownMembers(PayloadNode read)
    {
        _last = AsRead = new(read);
        _ownerTypes = [.. AsRead.Items.Where(static one => one.Node.Unknown is not []).Select(static one => one.Type)];
        AsRead.Items.ForEach(item => Remember(item, item.Node.Unknown));
    }

    public PayloadTree AsRead { get; }

    public IEnumerable<UnknownMember> All => AsRead.Items.SelectMany(static one => one.Node.Unknown);

    /// <summary>The members that the last write has deleted with an item, while it added one of that type.</summary>
    public IReadOnlyList<MemberProblem> Replaced { get; private set; } = [];

    /// <summary>Refuses a write that cannot keep the members of some items, unless they are all empty.</summary>
    /// <exception cref="InvalidDataException">A member has a value.</exception>
    public static void RequireEmpty(List<PayloadItem> items, string cause)
    {
        if (ListValues(items).FirstOrDefault() is { } lost)
        {
            throw new InvalidDataException($"{lost} This write cannot keep it, because {cause}.");
        }
    }

    /// <summary>Does the same for all items of the state.</summary>
    public void RequireEmpty(string cause) => RequireEmpty(_last.Items, cause);

    /// <summary>Gives each written item the members that it had before, itself or as its original.</summary>
    public PayloadTree Follow(PayloadNode written)
    {
        var now = new PayloadTree(written, AsRead);
        var matcher = new ItemMatcher(_last, now);
        var copied = FindInTransactions(now);
        now.Items.ForEach(item => Remember(
            item, copied.GetValueOrDefault(item.Node) ?? matcher.PartnerOf(item)?.Unknown ?? []));

        var kept = now.Items.Select(static one => one.Unknown).ToHashSet();
        var added = now.Items.Where(one => matcher.PartnerOf(one) is null).Select(static one => one.Type).ToHashSet();
        var replaced = _last.Items.Where(
            one => !kept.Contains(one.Unknown) && (one.Parent is null || added.Contains(one.Type)));
        Replaced = [.. ListValues(replaced).Distinct()];
        return now;
    }

    /// <summary>Notes that the result of <see cref="Follow"/> is written.</summary>
    public void Accept(PayloadTree now) => _last = now;

    private static IEnumerable<MemberProblem> ListValues(IEnumerable<PayloadItem> items) =>
        items.SelectMany(static one => one.Unknown!).Where(static one => !one.IsEmpty).Select(static one => one.Loss);

    private void Remember(PayloadItem item, UnknownMember[] members)
    {
        item.Unknown = item.Instance is not null && _ownerTypes.Contains(item.Type)
            ? _byObject.GetOrAdd(item.Instance, members)
            : members;
    }

    /// <summary>Each transaction edits a deep copy of the latest state, which is stored beside that one.</summary>
    private Dictionary<PayloadNode, UnknownMember[]> FindInTransactions(PayloadTree now)
    {
        var found = new Dictionary<PayloadNode, UnknownMember[]>();
        var former = _last.Items.FindAll(static one => one.IsTransactionalState);
        if (former is not [.., var latest])
        {
            return found;
        }

        var unknown = _last.Items.ToDictionary(static one => one.Node, static one => one.Unknown!);
        foreach (var copy in now.Items.Where(
            one => one.IsTransactionalState && !former.Exists(was => ItemMatcher.AreSameObject(was, one))))
        {
            var tree = now.Below(copy);
            var matcher = new ItemMatcher(_last.Below(latest), tree);
            foreach (var item in tree.Items)
            {
                found[item.Node] = matcher.PartnerOf(item) is { } was ? unknown[was.Node] : [];
            }
        }

        return found;
    }
}
