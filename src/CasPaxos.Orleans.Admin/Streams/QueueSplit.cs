using System.Globalization;

namespace CasPaxos.Orleans.Streaming;

/// <summary>An index of a queue, and the bytes of all entries below it. Both are negative for inherited ones.</summary>
internal readonly record struct QueuePoint(long Index, long Offset)
{
    public static QueuePoint operator +(QueuePoint left, QueuePoint right) =>
        new(left.Index + right.Index, left.Offset + right.Offset);

    public static QueuePoint operator -(QueuePoint left, QueuePoint right) =>
        new(left.Index - right.Index, left.Offset - right.Offset);

    public static QueuePoint Parse(ReadOnlySpan<string> words) =>
        new(long.Parse(words[0], CultureInfo.InvariantCulture), long.Parse(words[1], CultureInfo.InvariantCulture));

    /// <summary>The stored form.</summary>
    public override string ToString() => FormattableString.Invariant($"{Index}:{Offset}");
}

/// <summary>The moment at which a queue, the parent, has given some of its streams to new queues, its heirs.</summary>
/// <param name="Queues">The provider's number of queues from then on.</param>
/// <param name="Id">Names the parent's entries up to the end. A split that follows an import has another one.</param>
/// <param name="End">The parent has no later entry of those streams.</param>
/// <param name="Delivered">The parent's checkpoint then.</param>
internal sealed record QueueSplit(int Queues, string Id, QueuePoint End, QueuePoint Delivered)
{
    public static QueueSplit Parse(string text)
    {
        var words = text.Split(':');
        return new(
            int.Parse(words[0], CultureInfo.InvariantCulture),
            words[1],
            QueuePoint.Parse(words.AsSpan(2)),
            QueuePoint.Parse(words.AsSpan(4)));
    }

    /// <summary>The stored form.</summary>
    public override string ToString() => FormattableString.Invariant($"{Queues}:{Id}:{End}:{Delivered}");
}

/// <summary>Where an heir finds the entries from before its own.</summary>
/// <param name="Parent">The number of its parent.</param>
/// <param name="Split">The <see cref="QueueSplit.Id"/> that the parent must have.</param>
/// <param name="Begin">The heir's own entries begin here. Lower indexes stand for those of the parent.</param>
/// <param name="End">The same place in the parent.</param>
internal sealed record QueueOrigin(int Parent, string Split, QueuePoint Begin, QueuePoint End)
{
    /// <summary>Turns a place of the parent into one of the heir.</summary>
    public QueuePoint Shift => Begin - End;

    public static QueueOrigin Parse(string text)
    {
        var words = text.Split(':');
        return new(
            int.Parse(words[0], CultureInfo.InvariantCulture),
            words[1],
            QueuePoint.Parse(words.AsSpan(2)),
            QueuePoint.Parse(words.AsSpan(4)));
    }

    /// <summary>The stored form.</summary>
    public override string ToString() => FormattableString.Invariant($"{Parent}:{Split}:{Begin}:{End}");
}
