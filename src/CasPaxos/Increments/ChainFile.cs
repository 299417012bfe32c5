using System.Globalization;

namespace CasPaxos.Increments;

/// <summary>
/// A file of a continuous backup. Its name says all that is needed to find its chain, so one listing shows what can be
/// restored. A file never changes (rule 47).
/// </summary>
/// <param name="Folder">The cluster's id and a slash; empty if the place is that folder itself.</param>
/// <param name="Number">Rises with each cut, whatever the clocks do.</param>
/// <param name="Moment">The moment of the cut, in whole milliseconds.</param>
/// <param name="Id">Names the cut, by 16 random hexadecimal digits. A merged base has the id of its last cut.</param>
/// <param name="Parent">The cut over which an increment is laid; null for a base.</param>
internal sealed record ChainFile(string Folder, long Number, DateTimeOffset Moment, string Id, string? Parent)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss.fff'Z'";
    private const string Ending = ".jsonl.gz";
    private const string Encrypted = ".enc";

    public bool IsEncrypted { get; init; }

    /// <summary>The size in a listing.</summary>
    public long Bytes { get; init; }

    /// <summary>True if the file is empty, or if the listing has its <see cref="NoteName"/>.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>The name of the note that says why this file has failed its verification.</summary>
    public string NoteName => $"{Name}.damaged";

    public string Name => string.Create(
        CultureInfo.InvariantCulture,
        $"{Folder}{Number:D10}-{Moment.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}-{Id}-" +
        $"{(Parent is null ? "base" : $"after-{Parent}")}{Ending}{(IsEncrypted ? Encrypted : "")}");

    public static string FolderOf(Guid cluster) => $"{cluster:D}/";

    /// <summary>Rounds down, so that a file still has all that was acknowledged before its time.</summary>
    public static DateTimeOffset Round(DateTimeOffset moment) =>
        new(moment.UtcTicks - (moment.UtcTicks % TimeSpan.TicksPerMillisecond), TimeSpan.Zero);

    /// <summary>Returns null for a name that no continuous backup has given.</summary>
    public static ChainFile? Parse(string name, long bytes)
    {
        var folder = name[..(name.LastIndexOf('/') + 1)];
        if ((folder is not "" && !Guid.TryParseExact(folder[..^1], "D", out _))
            || name[folder.Length..].Split('-') is not [var digits, var time, var id, .. var rest and [_, ..]]
            || !long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            || !DateTimeOffset.TryParseExact(
                time, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var moment))
        {
            return null;
        }

        var file = new ChainFile(folder, number, moment, id, rest is [_, var parent] ? parent.Split('.')[0] : null)
        {
            IsEncrypted = name.EndsWith(Encrypted, StringComparison.Ordinal),
            Bytes = bytes,
        };
        return file.Name == name && IsId(id) && IsId(file.Parent ?? id) ? file : null;
    }

    private static bool IsId(string text) => text.Length == 16 && text.All(char.IsAsciiHexDigitLower);
}
