using System.Runtime.CompilerServices;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>A copy of a register that is not as it should be.</summary>
internal sealed record Finding(string Key, int Slot, CopyState State, bool Repaired = false);

/// <summary>Compares the copies of all registers, page by page, while they are in use.</summary>
/// <param name="registers">Asks the slots.</param>
/// <param name="pace">Limits the rate, and reports the progress.</param>
/// <param name="repair">True to repair what can be repaired. Otherwise no register is written.</param>
internal sealed class Verifier(RegisterClient registers, Pace pace, bool repair)
{
    /// <summary>A repair can lose against a user who changes the register.</summary>
    private const int RepairAttemptsMax = 3;

    /// <summary>An accept in flight looks like lag. So a difference counts only if it outlasts these pauses.</summary>
    private static readonly TimeSpan[] Pauses = [TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(200)];

    private readonly CopyReader _reader = new(registers);
    private readonly DigestComparer _digests = new(registers);

    /// <summary>Continues a verification until its end.</summary>
    /// <param name="report">Says where to begin. After each page, it contains all results so far.</param>
    /// <param name="cancellationToken">Stops the verification. A later one can continue with the report.</param>
    /// <returns>The findings of each page.</returns>
    /// <exception cref="Acceptors.AcceptorUnavailableException">No quorum of the slots lists its rows.</exception>
    public async IAsyncEnumerable<IReadOnlyList<Finding>> RunAsync(
        VerificationReport report, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // A slot that has missed a change of the members lists nothing until it learns of it.
        await registers.Configurations.ExchangeAsync(cancellationToken);
        var query = new ListQuery(report.Prefix)
        {
            After = (report.After ?? report.BeganAfter) is { } after ? new RegisterKey(after) : null,
            Limit = pace.PageSize,
        };
        pace.YieldTo(registers);
        await using var counting = pace.Count(registers, query);
        while (report.Ended is null)
        {
            if (!LacksParts(query)
                && await _digests.TryAsync(query, pace.LargePageSize, cancellationToken) is { } alike)
            {
                report.Add(alike, registers.Time.GetUtcNow());
                yield return [];

                query = query with { After = alike[0].Page.Next };
                var valueBytes = alike.Sum(static one => one.Page.Tally.ValueBytes);
                await pace.AddAsync(alike.Sum(static one => one.Page.Count), valueBytes, cancellationToken);
                continue;
            }

            var page = await pace.RetryAsync(() => ReadPageAsync(query, cancellationToken), cancellationToken);
            var suspects = page.Registers.Select(Suspect.Of).OfType<Suspect>().ToList();
            foreach (var pause in Pauses.TakeWhile(_ => suspects.Count > 0))
            {
                await Task.Delay(pause, registers.Time, cancellationToken);
                suspects = await ForEachAsync(suspects, one => ConfirmAsync(one, page), cancellationToken);
            }

            if (repair)
            {
                suspects = await ForEachAsync(suspects, one => RepairAsync(one, page), cancellationToken);
            }

            List<Finding> findings = [.. suspects.SelectMany(static suspect => suspect.Findings)];
            findings.AddRange(await pace.RetryAsync(
                () => MissingParts.FindAsync(registers, page, cancellationToken), cancellationToken));
            report.Add(page, findings, registers.Time.GetUtcNow());
            yield return findings;

            query = query with { After = page.Next };
            var bytes = page.Registers.Sum(static copies => (long)(copies.Record?.Payload.Length ?? 0));
            await pace.AddAsync(page.Registers.Count, bytes, cancellationToken);
        }
    }

    private static bool LacksParts(ListQuery query) =>
        query.Prefix is not ("" or ['\0', ..]) && !(query.After >= PartKeys.End);

    /// <summary>Reads the parts of the registers with a prefix first, because their keys sort before them.</summary>
    private async Task<CopyPage> ReadPageAsync(ListQuery query, CancellationToken cancellationToken)
    {
        if (!LacksParts(query))
        {
            return await _reader.ReadPageAsync(query, cancellationToken);
        }

        var parts = await _reader.ReadPageAsync(
            query with { Prefix = PartKeys.PrefixOf(query.Prefix) }, cancellationToken);
        return parts.Registers.Count > 0 || parts.Next is not null
            ? parts with { Next = parts.Next ?? PartKeys.End }
            : await _reader.ReadPageAsync(query, cancellationToken);
    }

    private static async Task<List<Suspect>> ForEachAsync(
        List<Suspect> suspects, Func<Suspect, Task<Suspect>> next, CancellationToken cancellationToken)
    {
        var results = new List<Suspect>();
        foreach (var batch in suspects.Chunk(CopyReader.Parallel))
        {
            results.AddRange(await Task.WhenAll(batch.Select(next)).WaitAsync(cancellationToken));
        }

        return results.FindAll(static suspect => suspect.Findings.Length > 0);
    }

    /// <summary>Drops the findings that a change in flight explains.</summary>
    private async Task<Suspect> ConfirmAsync(Suspect suspect, CopyPage page)
    {
        var before = suspect.Copies;
        var now = await _reader.ReadAgainAsync(before, page.Configuration);
        var allAnswer = now.Rows.Count == before.Rows.Count;
        return new Suspect(allAnswer ? now : before, [.. suspect.Findings.Where(
            finding => finding.State is not (CopyState.Missing or CopyState.Behind or CopyState.Orphan)
                || Stays(finding))]);

        // Without all answers, the newest copy may be out of sight. Then only a change of the slot's own row counts.
        bool Stays(Finding finding) =>
            (!allAnswer || now.SlotsThatAre(finding.State).Contains(finding.Slot))
            && now.Rows.Concat(before.Rows).Where(found => found.Slot == finding.Slot)
                .DistinctBy(static found => found.Row.AcceptedBallot).Count() == 1;
    }

    private async Task<Suspect> RepairAsync(Suspect suspect, CopyPage page)
    {
        if (!suspect.Copies.MayRepair || !suspect.Findings.Any(IsRepairable))
        {
            return suspect;
        }

        var current = default(SlotSet);
        for (var attempt = 0; attempt < RepairAttemptsMax && current == default; attempt++)
        {
            current = await RegisterRepair.RunAsync(registers, page.Configuration, suspect.Copies);
        }

        return suspect with
        {
            Findings = [.. suspect.Findings.Select(
                finding => finding with { Repaired = IsRepairable(finding) && current.Contains(finding.Slot) })],
        };

        static bool IsRepairable(Finding finding) => finding.State is not (CopyState.Lost or CopyState.Unreadable);
    }

    /// <summary>A register whose copies are not all current.</summary>
    private sealed record Suspect(RegisterCopies Copies, Finding[] Findings)
    {
        public static Suspect? Of(RegisterCopies copies) =>
            copies.SlotsThatAre(CopyState.Current).Count == copies.Rows.Count ? null : new(copies, [.. copies.Rows
                .Zip(copies.States, (found, state) => new Finding(copies.Key.Text, found.Slot, state))
                .Where(static finding => finding.State != CopyState.Current)]);
    }
}
