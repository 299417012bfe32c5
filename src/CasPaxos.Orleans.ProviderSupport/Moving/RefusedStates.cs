namespace CasPaxos.Orleans.Moving;

/// <summary>
/// The states that a move has refused because they would lose a field. In the record, each is a copy job that has
/// failed. So silos of every release wait for it, and <c>caspaxos move-in forget</c> can give it up. No clock, no I/O.
/// </summary>
internal static class RefusedStates
{
    /// <summary>Further ones share one entry for each state name, so that the record stays small.</summary>
    public const int NamedMax = 100;

    private const string Prefix = "refused-";
    private const string WritesPrefix = $"{Prefix}writes:";
    private const int GrainMax = 400;

    public static bool IsEntry(string job) => job.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>The entry of one state. It ends when the state is copied.</summary>
    public static string CopyOf(string stateName, GrainId grain) => $"{Prefix}copy:{stateName}:{grain}";

    /// <summary>The entry of the states that have none of their own. A job for them without failures ends it.</summary>
    public static string CopiesOf(string stateName) => $"{Prefix}copies:{stateName}";

    public static MoveRecord? AddCopy(MoveRecord? record, string stateName, GrainId grain, DateTimeOffset now)
    {
        var own = CopyOf(stateName, grain);
        var hasRoom = own.Length <= GrainMax && record?.Copies.Keys.Count(IsEntry) < NamedMax;
        return Add(record, hasRoom || record?.Copies.ContainsKey(own) == true ? own : CopiesOf(stateName), now);
    }

    /// <summary>Only an operator ends this entry. Nothing shows that the next such write would succeed.</summary>
    public static MoveRecord? AddWrite(MoveRecord? record, string stateName, DateTimeOffset now) =>
        Add(record, $"{WritesPrefix}{stateName}", now);

    public static MoveRecord? Remove(MoveRecord? record, IEnumerable<string> entries) =>
        record is null ? null : record with { Copies = record.Copies.RemoveRange(entries) };

    /// <summary>Says what an operator must do about the first refusal; null if there is none.</summary>
    public static string? FindRemedy(MoveRecord record) =>
        record.Copies.FirstOrDefault(static copy => IsEntry(copy.Key) && !copy.Value.IsComplete).Key is { } entry
            ? $"States were refused because the serializer would lose a field ('{entry}'). Log event 4685 names the " +
                "field. In phase Move, make the serializer keep it, and then " +
                (entry.StartsWith(WritesPrefix, StringComparison.Ordinal)
                    ? "confirm this with 'caspaxos move-in forget' and that name."
                    : "run a copy job that includes these grains.")
            : null;

    private static MoveRecord? Add(MoveRecord? record, string entry, DateTimeOffset now) =>
        record is null or { Stage: MoveStage.Ended } || record.Copies.ContainsKey(entry)
            ? record
            : record with { Copies = record.Copies.Add(entry, new(0, 0, 0, Failed: 1, Finished: true, now)) };
}
