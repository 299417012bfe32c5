using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.EventSourcing;

/// <param name="Marks">See <see cref="EffectMarks.MarkOf"/>.</param>
internal sealed record AppliedKinds(IReadOnlyList<string> Marks);

/// <summary>
/// Keeps the <see cref="EffectMarks"/> of a whole grain type in one register. A build that has lost a case may meet a
/// new journal first, which does not show what other builds have applied. Backups leave this register out, so the
/// journals keep their own marks, and fill it again.
/// </summary>
/// <param name="find">Returns null if the provider cannot reach the cluster's own records.</param>
internal sealed class SharedEffects(Func<SystemRecord<AppliedKinds>?> find)
{
    /// <summary>So many come only from free text in a member such as Action. The journals keep the rest.</summary>
    private const int MarksMax = 10_000;

    public static string NameOf(string service, GrainType type) => $"effects/{EffectMarks.MarkOf($"{service}/{type}")}";

    /// <summary>Stores the marks that only this process knows, and learns all others.</summary>
    /// <exception cref="Registers.RegisterException">Too few slots answer.</exception>
    public async Task ExchangeAsync(EffectMarks marks, CancellationToken stop)
    {
        marks.HasNews = false;
        try
        {
            await (find()?.UpdateAsync(Merge, stop) ?? Task.CompletedTask);
        }
        catch
        {
            marks.HasNews = true;
            throw;
        }

        AppliedKinds? Merge(AppliedKinds? found)
        {
            var stored = found?.Marks ?? [];
            marks.Learn(stored);
            List<string> all = [.. stored.Union(marks.Known.Order(StringComparer.Ordinal)).Take(MarksMax)];
            return all.Count > stored.Count ? new(all) : null;
        }
    }
}
