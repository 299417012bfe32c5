using System.Text;

namespace CasPaxos.Registers.Roots;

/// <summary>
/// The register that stops the collectors of a cluster, with one reason in each line. During a restore, parts arrive
/// before their roots. After a loss, a root may have gone back, and would condemn the parts that survived (rule 36).
/// </summary>
internal sealed class CollectorRests(IRegisterClient registers)
{
    private const int UnknownMax = 3;

    public async Task<IReadOnlyList<string>> ReadAsync(CancellationToken cancellationToken) =>
        ReasonsOf(await FindAsync(cancellationToken));

    /// <summary>Changes the reasons by a function that may be applied twice.</summary>
    public async Task ChangeAsync(
        Func<string[], IEnumerable<string>> change, CancellationToken cancellationToken)
    {
        for (var unknown = 0; ;)
        {
            var found = await FindAsync(cancellationToken);
            var value = Encoding.UTF8.GetBytes(string.Join('\n', change(ReasonsOf(found))));
            if (found.Payload.Span.SequenceEqual(value))
            {
                return;
            }

            var outcome = await registers.CompareAndSwapAsync(SystemKeys.Rests, found.ETag, value, cancellationToken);
            if (outcome is Outcome.Applied)
            {
                return;
            }

            if (outcome is not Outcome.Refused && (outcome is not Outcome.Unknown || ++unknown == UnknownMax))
            {
                throw registers.ToException(SystemKeys.Rests, outcome);
            }
        }
    }

    private static string[] ReasonsOf(Snapshot register) =>
        Encoding.UTF8.GetString(register.Payload.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private async Task<Snapshot> FindAsync(CancellationToken cancellationToken) =>
        await registers.GetAsync(SystemKeys.Rests, cancellationToken) switch
        {
            Outcome.Applied read => read.Current,
            var failure => throw registers.ToException(SystemKeys.Rests, failure),
        };
}
