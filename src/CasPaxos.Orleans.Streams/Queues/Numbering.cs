using System.Globalization;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Maps the indexes of a queue to the numbers in its tokens. They are equal until the log is replaced. Its next entry
/// then gets a number above all that were given out, so a token of the lost history never names a new event.
/// </summary>
internal sealed class Numbering
{
    /// <summary>Each range lasts until the next one begins.</summary>
    private readonly (long Index, long Number)[] _ranges;

    /// <param name="text">The first index and number of each range but the first; empty if there is only that.</param>
    public Numbering(string text)
    {
        Text = text;
        _ranges =
        [
            (0, 0),
            .. text.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(static range => range.Split(':'))
                .Select(static parts => (Parse(parts[0]), Parse(parts[1]))),
        ];

        static long Parse(string number) => long.Parse(number, CultureInfo.InvariantCulture);
    }

    /// <summary>The stored form. It differs for each history of a log.</summary>
    public string Text { get; }

    /// <summary>The first number of the newest range.</summary>
    public long Latest => _ranges[^1].Number;

    /// <summary>No entry has a lower index. It is negative if the queue has inherited entries.</summary>
    public long Earliest => IndexOf(0);

    public long NumberOf(long index)
    {
        var range = _ranges[Math.Max(0, Array.FindLastIndex(_ranges, range => range.Index <= index))];
        return range.Number + (index - range.Index);
    }

    /// <summary>For a lost number, this is the first index that was appended after the loss.</summary>
    public long IndexOf(long number)
    {
        var place = Math.Max(0, Array.FindLastIndex(_ranges, range => range.Number <= number));
        var index = _ranges[place].Index + (number - _ranges[place].Number);
        return place + 1 < _ranges.Length ? Math.Min(index, _ranges[place + 1].Index) : index;
    }

    /// <summary>True if the number belongs to an entry that a replacement has removed.</summary>
    public bool IsLost(long number) => NumberOf(IndexOf(number)) != number;

    /// <summary>Begins a range at the end of a log, and leaves out those whose entries are all trimmed.</summary>
    public Numbering Renew(long first, long next, long numberMin) => Of(_ranges
        .Append((Index: next, Number: Math.Max(numberMin, NumberOf(next) + 1)))
        .Where((_, place) => place > 0 && (place + 1 >= _ranges.Length || _ranges[place + 1].Index > first)));

    /// <summary>Returns the numbering of an heir. The inherited entries keep their numbers.</summary>
    /// <param name="end">The index of the split.</param>
    /// <param name="begin">The same place in the heir, whose own entries get a new range.</param>
    /// <param name="numberMin">The least number of that range.</param>
    public Numbering Fork(long end, long begin, long numberMin) => Of(_ranges
        .Where((range, place) => place == 0 || range.Index <= end)
        .Select(range => (range.Index - end + begin, range.Number))
        .Append((begin, Math.Max(numberMin, 1 + NumberOf(end)))));

    private static Numbering Of(IEnumerable<(long Index, long Number)> ranges) => new(string.Join(
        ' ', ranges.Select(static range => FormattableString.Invariant($"{range.Index}:{range.Number}"))));
}
