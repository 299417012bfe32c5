using System.Globalization;

namespace CasPaxos.Registers.Cuts;

/// <summary>Names a cut, so that another process can go on reading it.</summary>
/// <param name="Epoch">The configuration epoch of the cut.</param>
/// <param name="Moment">When the stores stood still.</param>
/// <param name="Snapshots">The snapshots of the counted stores, by slot.</param>
internal sealed record CutId(long Epoch, DateTimeOffset Moment, IReadOnlyDictionary<int, Guid> Snapshots)
{
    /// <summary>Returns null if the text is no id.</summary>
    public static CutId? Parse(string text)
    {
        if (text.Split('-') is not [var first, var second, .. var rest]
            || !TryParse(first, out var epoch)
            || !TryParse(second, out var ticks)
            || ticks > DateTimeOffset.MaxValue.Ticks)
        {
            return null;
        }

        var snapshots = new Dictionary<int, Guid>();
        foreach (var part in rest)
        {
            if (part.Split('.') is not [var number, var id]
                || !TryParse(number, out var slot)
                || slot > int.MaxValue
                || !Guid.TryParseExact(id, "N", out var snapshot)
                || !snapshots.TryAdd((int)slot, snapshot))
            {
                return null;
            }
        }

        return new CutId(epoch, new DateTimeOffset(ticks, TimeSpan.Zero), snapshots);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Epoch}-{Moment.UtcTicks}")
        + string.Concat(Snapshots.Select(
            static one => string.Create(CultureInfo.InvariantCulture, $"-{one.Key}.{one.Value:N}")));

    private static bool TryParse(string text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
