using System.Globalization;

namespace CasPaxos.Simulation;

/// <summary>One line of a trace.</summary>
/// <param name="Time">Virtual time, in ticks of 100 ns.</param>
/// <param name="Register">The register; negative if the line concerns none in particular.</param>
/// <param name="Text">What happened.</param>
internal readonly record struct TraceLine(long Time, int Register, string Text)
{
    /// <summary>Its style in a sequence diagram.</summary>
    public string Kind { get; init; } = "note";

    /// <summary>The lanes of a message in a sequence diagram; null for other events.</summary>
    public (string From, string To)? Lanes { get; init; }

    /// <summary>The time in milliseconds, and what happened.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{Time / (double)TimeSpan.TicksPerMillisecond,12:F4} {Text}");
}

/// <summary>
/// The log of a run. It is off by default, so callers test <see cref="IsOn"/> before they make a text.
/// </summary>
internal sealed class Trace(EventQueue events, bool isOn)
{
    private readonly List<TraceLine> _lines = [];
    private readonly List<(int Register, Position Position, bool Exists, long Time)> _chosen = [];

    public bool IsOn => isOn;

    public IReadOnlyList<TraceLine> Lines => _lines;

    public void Add(int register, string text, string kind = "note", (string From, string To)? lanes = null)
    {
        if (isOn)
        {
            _lines.Add(new TraceLine(events.Now, register, text) { Kind = kind, Lanes = lanes });
        }
    }

    /// <summary>Changes take effect when their record is chosen for the first time.</summary>
    public void AddChosen(int register, Records.RegisterRecord record, string text)
    {
        var position = record.Position;
        var isNew = position.CreationId != Guid.Empty && !_chosen.Exists(one => one.Position == position);
        _chosen.Add((register, position, !record.IsTombstone, events.Now));
        Add(register, text, isNew ? "point" : "note");
    }

    /// <summary>A read takes effect at the first moment of its call at which its state is chosen.</summary>
    public void AddRead(int register, long start, Position seen, string text)
    {
        var chosen = _chosen.Where(one => one.Register == register);
        var time = Math.Max(start, seen.CreationId != Guid.Empty
            ? chosen.FirstOrDefault(one => one.Position.Version >= seen.Version).Time
            : !chosen.LastOrDefault(one => one.Time <= start).Exists ? start
            : chosen.FirstOrDefault(one => one.Time > start && !one.Exists).Time);
        _lines.Insert(
            _lines.FindLastIndex(line => line.Time <= time) + 1, new(time, register, text) { Kind = "point" });
    }
}
