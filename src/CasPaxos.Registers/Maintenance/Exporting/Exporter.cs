using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Reads the registers of a cluster for an export: from a cut, or each by a linearizable read.</summary>
internal static class Exporter
{
    /// <summary>The name of the system record that <see cref="ExportHeader.GrainKeys"/> repeats.</summary>
    public const string GrainKeysRecord = "grain-keys";

    /// <summary>The name of the system record that <see cref="ExportHeader.Forgotten"/> repeats.</summary>
    public const string ForgottenRecord = "forgotten";

    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public static async Task<ExportHeader> DescribeAsync(
        RegisterClient registers, ExportKind kind, string prefix, CancellationToken cancellationToken)
    {
        var record = await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(cancellationToken);
        return new ExportHeader(
            ExportHeader.FormatNow,
            kind,
            record.Configuration.ClusterId,
            registers.Time.GetUtcNow(),
            prefix,
            record.Configuration.Floors.Version,
            kind == ExportKind.Backup ? Documents.Read<JsonElement>(ConfigurationCodec.Encode(record)) : null)
        {
            GrainKeys = await RepeatAsync(GrainKeysRecord),
            Forgotten = await RepeatAsync(ForgottenRecord),
            Clock = (await registers.Lifetimes.ReadAsync(cancellationToken))?.Clock,
        };

        async Task<JsonObject?> RepeatAsync(string name) => kind == ExportKind.Backup
            ? (await new SystemRecord<JsonObject>(registers, name).ReadAsync(cancellationToken)).Value
            : null;
    }

    /// <summary>Returns the registers with a prefix after a key, with their parts, page by page.</summary>
    /// <inheritdoc cref="RegisterClient.ListAsync" path="/exception"/>
    public static async IAsyncEnumerable<IReadOnlyList<ExportLine>> ReadAsync(
        RegisterClient registers,
        string prefix,
        RegisterKey? after,
        Pace pace,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var query = new ListQuery(prefix) { After = after, Limit = pace.PageSize, WithValues = true };
        query = query with { WithFences = true, KeepsPacked = true };
        pace.YieldTo(registers);
        await using var counting = pace.Count(registers, query);
        do
        {
            var page = await pace.RetryAsync(() => registers.ListAsync(query, cancellationToken), cancellationToken);
            var plain = new List<ExportLine>();
            foreach (var line in LinesOf(page))
            {
                if (RootListing.RootOf(line) is null)
                {
                    plain.Add(line);
                    continue;
                }

                yield return plain;
                plain = [];
                var root = new RootListing(registers, pace, new RegisterKey(line.Key!));
                await foreach (var lines in root.ReadAsync(line, cancellationToken))
                {
                    yield return lines;
                }
            }

            yield return plain;
            query = query with { After = page.Next, Limit = pace.PageSize };
        }
        while (query.After is not null);
    }

    /// <summary>Returns the registers of a cut after a key, page by page.</summary>
    /// <exception cref="CutException">The cut has expired, or too few stores answer.</exception>
    public static async IAsyncEnumerable<IReadOnlyList<ExportLine>> ReadAsync(
        RegisterClient registers,
        Cut cut,
        RegisterKey? after,
        Pace pace,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var counting = pace.Count(registers, new ListQuery("") { After = after });
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<RegisterPage>? reading = cut.ReadAsync(after, pace.LargePageSize, ended.Token);
        try
        {
            while (reading is not null)
            {
                // The nodes read the next page while this one is written, unless the job rests in between.
                var page = await reading;
                reading = pace.IsResting ? null : ReadNext(page);
                yield return [.. LinesOf(page).Where(static line => !SystemKeys.IsOwn(line.Key!))];
                reading ??= ReadNext(page);
            }
        }
        finally
        {
            await Surroundings.CancelAsync(ended);
            await (reading ?? Task.CompletedTask).ConfigureAwait(Surroundings.AnyOutcome);
        }

        Task<RegisterPage>? ReadNext(RegisterPage page) =>
            page.Next is null ? null : cut.ReadAsync(page.Next, pace.LargePageSize, ended.Token);
    }

    public static IEnumerable<ExportLine> LinesOf(RegisterPage page)
    {
        var lines = page.Registers.Select(ExportLine.Of);
        return page.Unreadable.Count == 0 ? lines : lines
            .Concat(page.Unreadable.Select(
                static one => new ExportLine { Key = one.Key.Text, Unreadable = one.Problem }))
            .OrderBy(static line => new RegisterKey(line.Key!));
    }
}
