namespace CasPaxos.Registers;

/// <summary>Which registers to list, and what to return of them.</summary>
/// <param name="Prefix">Only keys that begin with this text; empty for all.</param>
public sealed record ListQuery(string Prefix)
{
    /// <summary>The default for the number of rows that a page examines: 1,000.</summary>
    public const int LimitDefault = 1000;

    private static readonly TimeSpan TimePerRow = TimeSpan.FromMilliseconds(2);

    /// <summary>The <see cref="RegisterPage.Next"/> of the previous page; null for the first page.</summary>
    public RegisterKey? After { get; init; }

    /// <summary>Only keys up to and including this one, in byte order; null for all.</summary>
    public RegisterKey? Through { get; init; }

    /// <summary>
    /// The number of rows to examine; 1 to <see cref="RegisterPage.Max"/>. If a small page would be empty, such as
    /// among deleted registers, it looks further. It never has more registers than this.
    /// </summary>
    public int Limit { get; init; } = LimitDefault;

    /// <summary>True to return values too. A page then ends earlier, when its values reach 4 MiB.</summary>
    public bool WithValues { get; init; }

    /// <summary>True to list deleted registers too, if they have a fence. Needs the values.</summary>
    internal bool WithFences { get; init; }

    /// <summary>True to examine no further rows if the page is empty.</summary>
    internal bool IsProbe { get; init; }

    /// <summary>True to leave compressed states as they are.</summary>
    internal bool KeepsPacked { get; init; }

    /// <summary>True to list the parts of roots, and no other registers.</summary>
    internal bool OfParts { get; init; }

    /// <inheritdoc cref="Acceptors.ScanRequest.MayBeSparse"/>
    internal bool MayBeSparse { get; init; }

    /// <summary>Only the registers of this team; null for all.</summary>
    internal int? Team { get; init; }

    /// <summary>
    /// If it is set, a page leaves out the keys of teams without a quorum, and passes the reason to it.
    /// </summary>
    internal Action<string>? OnSilentTeam { get; init; }

    /// <summary>If it is set, only the views that have a quorum among these slots are listed.</summary>
    internal SlotSet? Among { get; init; }

    /// <summary>Returns the time limit of a page: the timeout of an operation, plus some time for each row.</summary>
    /// <param name="timeout">The timeout of an operation.</param>
    internal TimeSpan PageTime(TimeSpan timeout) => timeout + (Limit * TimePerRow);

    /// <summary>Throws an exception that names the first property outside its limits.</summary>
    /// <exception cref="ArgumentException">A property is outside its limits.</exception>
    internal void Validate()
    {
        ArgumentNullException.ThrowIfNull(Prefix);
        ArgumentOutOfRangeException.ThrowIfLessThan(Limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Limit, RegisterPage.Max);
    }
}
