namespace CasPaxos.Registers.Membership;

/// <summary>The progress of a change of members.</summary>
/// <param name="Id">The id of the change.</param>
/// <param name="By">Who has begun it.</param>
/// <param name="Registers">How many registers have been copied.</param>
public sealed record MemberChangeProgress(Guid Id, string By, long Registers)
{
    /// <summary>About how many registers there were when the change began; null if this is not known.</summary>
    public long? Total { get; init; }

    /// <summary>How many registers were copied in a second, on average; null if this is not known yet.</summary>
    public double? RegistersPerSecond { get; init; }

    /// <summary>About how long the rest takes at this rate; null if this is not known.</summary>
    public TimeSpan? TimeLeft => Total is { } total && RegistersPerSecond is > 0 and { } rate
        ? TimeSpan.FromSeconds(Math.Clamp(Math.Ceiling((total - Registers) / rate), 0, int.MaxValue))
        : null;
}
