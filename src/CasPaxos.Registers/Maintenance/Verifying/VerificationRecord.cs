using System.Text.Json;
using CasPaxos.Changes;

namespace CasPaxos.Registers.Maintenance;

/// <summary>The size of a cluster at one time.</summary>
internal sealed record SizeSample(DateTimeOffset At, long Registers, long ValueBytes);

/// <summary>
/// The value of the register <see cref="SystemKeys.Verification"/>. With it, any silo can continue a verification, and
/// any tool can show the last results. Nothing else depends on it.
/// </summary>
internal sealed record VerificationRecord
{
    private const int FormatNow = 1;
    private const int DaysMax = 30;

    public int Format { get; init; } = FormatNow;

    /// <summary>The last verification that has ended; null if there was none.</summary>
    public VerificationReport? Last { get; init; }

    /// <summary>The verification under way; null if there is none.</summary>
    public VerificationReport? Running { get; init; }

    /// <summary>The first size of each of the last 30 days with a verification, the oldest first.</summary>
    public IReadOnlyList<SizeSample> Sizes { get; init; } = [];

    /// <summary>
    /// Reads the register. A value of another format counts as none, because it can be measured again.
    /// </summary>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public static async Task<VerificationRecord> ReadAsync(RegisterClient registers, CancellationToken cancellation)
    {
        var (current, _) =
            await registers.Slots.ExecuteOrThrowAsync(SystemKeys.Verification, new Change.Read(), cancellation);
        try
        {
            return current.Exists
                && Documents.Read<VerificationRecord>(current.Payload.Span) is { Format: FormatNow } it
                ? it
                : new();
        }
        catch (JsonException)
        {
            return new();
        }
    }

    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public Task WriteAsync(RegisterClient registers, CancellationToken cancellation) =>
        registers.Slots.ExecuteOrThrowAsync(
            SystemKeys.Verification, new Change.Put(Documents.Write(this)), cancellation);

    /// <summary>Adds the state of a verification of all registers.</summary>
    public VerificationRecord With(VerificationReport report) => report.Ended is not { } ended
        ? this with { Running = report }
        : new VerificationRecord
        {
            Last = report,

            // Later samples come from a clock that was ahead. They would hide the growth until their time.
            Sizes = [.. Sizes.Where(size => size.At - ended < TimeSpan.FromMinutes(1))
                .Append(new SizeSample(ended, report.Registers, report.ValueBytes))
                .DistinctBy(static size => size.At.UtcDateTime.Date).TakeLast(DaysMax)],
        };
}
