using CasPaxos.Partitions;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers;

/// <summary>Builds a page of a listing from the rows of the acceptors.</summary>
/// <param name="query">What the page contains.</param>
/// <param name="configuration">Tells which acceptors must agree on a register.</param>
internal sealed class PageBuilder(ListQuery query, Configuration configuration)
{
    private readonly List<ListedRegister> _listed = [];
    private readonly List<UnreadableRegister> _unreadable = [];
    private readonly List<(RegisterKey Key, ETag Latest, bool IsDamaged)> _disputed = [];

    /// <summary>
    /// Registers on which no quorum agrees, with the latest ETag found for each. They must be read, and then added.
    /// </summary>
    public IReadOnlyList<(RegisterKey Key, ETag Latest, bool IsDamaged)> Disputed => _disputed;

    /// <summary>How many registers the page can have, until the disputed ones are read.</summary>
    public int Count => _listed.Count + _unreadable.Count + _disputed.Count;

    /// <summary>Adds the rows that acceptors have for a register.</summary>
    /// <param name="key">The register.</param>
    /// <param name="rows">The rows that are not damaged.</param>
    /// <param name="isDamaged">True if there are damaged rows too.</param>
    public void Add(RegisterKey key, FoundRow[] rows, bool isDamaged)
    {
        var latest = rows.Select(found => found.Row).DefaultIfEmpty().MaxBy(row => row.AcceptedBallot);
        if (latest.AcceptedBallot.IsZero)
        {
            // A slot without a row has accepted nothing either. So a quorum has no such register, unless a row is
            // damaged.
            if (isDamaged)
            {
                _disputed.Add((key, ETag.Absent, isDamaged));
            }

            return;
        }

        try
        {
            var found = query.WithValues ? Whole(key, latest) : Head(key, latest);
            var agreeing = rows.Where(found => found.Holds(latest))
                .Aggregate(default(SlotSet), static (slots, found) => slots.With(found.Slot));
            if (configuration.For(key).IsReadQuorum(agreeing))
            {
                List(found);
            }
            else
            {
                _disputed.Add((key, found.ETag, isDamaged));
            }
        }
        catch (RecordFormatException failure)
        {
            Add(new UnreadableRegister(key, failure.Message));
        }
    }

    /// <summary>Adds a register that cannot be read.</summary>
    public void Add(UnreadableRegister register) => _unreadable.Add(register);

    /// <summary>Adds the result of a read.</summary>
    public void Add(RegisterKey key, Outcome.Applied read) => List(new ListedRegister(key, read.Current.ETag)
    {
        Value = query.WithValues ? read.Current.Payload : default,
        Fence = query.WithValues ? read.Fence : null,
        Lifetime = query.WithValues ? read.Lifetime : null,
    });

    public RegisterPage ToPage(RegisterKey? next)
    {
        // Registers that were read were added after those on which a quorum agrees.
        if (_disputed.Count > 0)
        {
            _listed.Sort(static (left, right) => left.Key.CompareTo(right.Key));
        }

        return new RegisterPage(_listed, next) { Unreadable = _unreadable };
    }

    private void List(ListedRegister register)
    {
        if (!register.ETag.IsAbsent || (query.WithFences && register.Fence is not null))
        {
            _listed.Add(register);
        }
    }

    private static ListedRegister Head(RegisterKey key, ScannedRow row) =>
        new(key, RecordCodec.DecodeHead(row.Value.Span).ETag);

    private static ListedRegister Whole(RegisterKey key, ScannedRow row)
    {
        var record = RecordCodec.Decode(row.Value);

        // The rows of a reply share their bytes. A caller that keeps one value must not keep them all.
        return ListedRegister.Of(key, record) with { Value = record.Payload.ToArray() };
    }
}
