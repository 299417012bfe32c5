namespace CasPaxos.Logs;

/// <summary>The limits of a <see cref="LogClient"/>. Clients of one log need not agree on them.</summary>
public sealed class LogOptions
{
    private const int BytesMax = 256 * 1024;

    /// <summary>How long one step of a call is retried. Default 30 s; above 0, at most a day.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The newest entries become a segment when they reach this size. Until then, each append writes them again.
    /// Default 8 KiB; 1 byte to 256 KiB.
    /// </summary>
    public int TailBytes { get; set; } = 8 * 1024;

    /// <summary>
    /// The largest batch that is appended in one round. Larger ones are uploaded first. Default 128 KiB; 1 byte to
    /// 256 KiB.
    /// </summary>
    public int InlineBytesMax { get; set; } = 128 * 1024;

    /// <summary>True if exclusive writers expect a large batch to be followed by more, as in streams.</summary>
    internal bool ReservesUploads { get; set; }

    /// <summary>Returns a copy that the caller cannot change.</summary>
    /// <exception cref="ArgumentOutOfRangeException">An option is out of range.</exception>
    internal LogOptions Validated()
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(Timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Timeout, TimeSpan.FromDays(1));
        ArgumentOutOfRangeException.ThrowIfLessThan(TailBytes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(TailBytes, BytesMax);
        ArgumentOutOfRangeException.ThrowIfLessThan(InlineBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(InlineBytesMax, BytesMax);
        return (LogOptions)MemberwiseClone();
    }
}
