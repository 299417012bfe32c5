using System.Collections.Immutable;
using System.Text;

namespace CasPaxos.Simulation;

/// <summary>What a caller sees of the register. The text is empty if it is absent, and null if it is unknown.</summary>
internal sealed record Sight(string? Text, long Version)
{
    public static Sight Of(Snapshot snapshot) =>
        new(Encoding.UTF8.GetString(snapshot.Payload.Span), snapshot.ETag.Version);

    public override string ToString() => Text is "" ? "absent" : $"'{Text}' at version {Version}";
}

/// <summary>An operation begins, or gets its answer.</summary>
/// <param name="Operation">See <see cref="ModelHistory"/>.</param>
/// <param name="Answer">Null at the beginning.</param>
internal sealed record Observation(char Operation, Sight? Answer = null);

/// <summary>
/// What the callers of the model have observed, in order. Each operation has a letter of its own: R reads, S is a
/// sealed read, D deletes, and a small letter appends itself.
/// </summary>
internal sealed record ModelHistory(Sight First, ImmutableArray<Observation> Events)
{
    private const char LastRead = '?';

    /// <summary>True once a sealed read has begun. The first process is dead from then on.</summary>
    public bool IsSealing { get; } = Events.Contains(new Observation('S'));

    public ModelHistory With(IEnumerable<Observation> events) => new(First, [.. Events, .. events]);

    /// <summary>
    /// True if the history is linearizable with one more read at its end. Versions must rise (rule 19). An operation
    /// that began before a sealed read must take effect before it, or never (rule 20).
    /// </summary>
    public bool Allows(Sight read) =>
        CanOrder([.. Events, new(LastRead), new(LastRead, read)], First.Text!, First.Version);

    private static bool CanOrder(Observation[] left, string text, long version)
    {
        var begun = left.TakeWhile(one => one.Answer is null).Select(one => one.Operation).ToList();
        return begun.Count == left.Length || begun.Exists(operation =>
        {
            var answer = left.Last(one => one.Operation == operation).Answer;
            var (next, least) = operation switch
            {
                'R' or 'S' or LastRead => (text, version),
                'D' => ("", text is "" ? version : version + 1),
                _ => (text + operation, version + 1),
            };
            var rest = left.Skip(operation == 'S' ? begun.IndexOf('S') : 0).Where(one => one.Operation != operation);
            return (answer is null || ((answer.Text ?? next) == next && (next is "" || answer.Version >= least)))
                && CanOrder([.. rest], next, Math.Max(least, answer?.Version ?? 0));
        });
    }
}
