using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Registers.Maintenance;

/// <summary>The members of a cluster, their lag and their sizes.</summary>
/// <param name="Configuration">The value of the configuration register.</param>
/// <param name="Verification">The lag and the sizes; null if they are not known.</param>
/// <param name="Sizes">See <see cref="VerificationRecord.Sizes"/>.</param>
internal sealed record ClusterSurvey(
    byte[] Configuration, VerificationReport? Verification, IReadOnlyList<SizeSample> Sizes)
{
    /// <summary>The longest time that a survey spends on its own measurement.</summary>
    public static readonly TimeSpan MeasuringMax = TimeSpan.FromSeconds(5);

    private const int SmallRegisters = 50_000;
    private const int SmallBytes = 64 * 1024 * 1024;

    /// <summary>Measures a small cluster now. For a large one, takes the last verification in the background.</summary>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public static async Task<ClusterSurvey> TakeAsync(RegisterClient registers, CancellationToken cancellationToken)
    {
        var members = await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(cancellationToken);
        var stored = await VerificationRecord.ReadAsync(registers, cancellationToken);
        var isLarge = stored.Last is { Registers: > SmallRegisters } or { ValueBytes: > SmallBytes };
        var measured = isLarge ? null : await TryMeasureAsync(registers, cancellationToken);
        return new ClusterSurvey(ConfigurationCodec.Encode(members), measured ?? stored.Last, stored.Sizes);
    }

    /// <summary>Returns what the HTTP API and the command line write as JSON.</summary>
    /// <param name="slots">The status of the slots.</param>
    /// <param name="silos">The status of the silos.</param>
    public object ToDocument(object slots, object silos) => Documents.Join(
        ClusterMembers.Of(ConfigurationCodec.Decode(Configuration)).ToDocument(),
        new { slots, silos, Verification, Sizes });

    private static async Task<VerificationReport?> TryMeasureAsync(
        RegisterClient registers, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(MeasuringMax, Surroundings.Clock);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            var report = new VerificationReport();
            await new Verifier(registers, new Pace(registers.Time), repair: false)
                .RunAsync(report, limit.Token).LastAsync(limit.Token);
            return report;
        }
        catch (Exception failure) when (failure is OperationCanceledException or AcceptorUnavailableException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }
}
