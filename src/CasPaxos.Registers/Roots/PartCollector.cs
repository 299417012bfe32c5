using CasPaxos.Changes;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Roots;

/// <summary>What a pass of the collector has done.</summary>
/// <param name="Deleted">Parts that it has deleted.</param>
/// <param name="Cancelled">Uploads that it has ended, because they stood still.</param>
/// <param name="Waiting">Uploads that can still be committed.</param>
/// <param name="Skipped">Parts that it could not judge or delete.</param>
internal readonly record struct CollectionCounts(long Deleted, long Cancelled, long Waiting, long Skipped)
{
    /// <summary>Why the pass has stopped; null if it is complete.</summary>
    public string? Rest { get; init; }

    public CollectionCounts Add(CollectionCounts other) =>
        new(Deleted + other.Deleted, Cancelled + other.Cancelled, Waiting + other.Waiting, Skipped + other.Skipped);
}

/// <summary>
/// Deletes the parts that their roots do not claim (rule 36), whatever the kind of root. It lists parts, then looks for
/// a reason to rest, then reads their roots, and deletes a part only if it is unchanged since the listing. Several
/// collectors at a time are harmless.
/// </summary>
internal sealed class PartCollector(IRegisterClient roots, PartStore parts)
{
    /// <summary>How long an upload must stand still before a sweep ends it. A wrong clock costs a retry.</summary>
    public static readonly TimeSpan UploadAgeDefault = TimeSpan.FromMinutes(10);

    private const int RootsAtOnce = 8;
    private const int DeletionsAtOnce = 16;

    /// <summary>When each pending upload was first seen, by its last part in a page.</summary>
    private Dictionary<RegisterKey, long> _seen = [];

    /// <summary>Collects for a writer that has changed one root. It ends no upload of others.</summary>
    /// <param name="root">The root.</param>
    /// <param name="abandoned">Uploads whose writer knows that they will never be committed.</param>
    /// <param name="isReplaced">
    /// True if the writer has just replaced the whole value. Older parts then mean nothing, even after a loss.
    /// </param>
    /// <param name="cancellationToken">Stops the pass.</param>
    public async Task<CollectionCounts> CollectAsync(
        RegisterKey root, IReadOnlyCollection<Guid> abandoned, bool isReplaced, CancellationToken cancellationToken)
    {
        // A first upload that has failed leaves a root without a value.
        if (abandoned.Count > 0 && await roots.GetAsync(root, cancellationToken) is Outcome.Applied read
            && read.Current.Payload.Span.SequenceEqual(LargeValue.Placeholder.Span)
            && abandoned.Any(id => LargeValue.IsBound(id, read.Current.ETag)))
        {
            await TryChangeAsync(root, read, new Change.Delete(read.Current.ETag), cancellationToken);
        }

        var pass = new Pass(PartKeys.StemOf(root), abandoned, IsOld: null) { IgnoresLoss = isReplaced };
        return await RunAsync(pass, cancellationToken);
    }

    /// <summary>
    /// Collects only a range that a writer has released, and so passes no tombstones of earlier trims.
    /// </summary>
    public Task<CollectionCounts> CollectAsync(RegisterKey root, PartRange range, CancellationToken cancellationToken)
    {
        var pass = new Pass($"{PartKeys.StemOf(root)}{range.Id:N}/", Abandoned: [], IsOld: null)
        {
            After = range.First > 0 ? PartKeys.Of(root, new(range.Id, range.First - 1)) : null,
            Through = PartKeys.Of(root, new(range.Id, range.Last)),
        };
        return RunAsync(pass, cancellationToken);
    }

    /// <summary>Collects the parts of all roots with a prefix, and ends uploads that stand still.</summary>
    /// <param name="rootPrefix">Empty for all.</param>
    /// <param name="uploadAge">How long earlier sweeps of this collector must have seen an upload unchanged.</param>
    /// <param name="cancellationToken">Stops the pass.</param>
    /// <param name="rest">Gets the duration of each listing, and returns when the sweep may go on.</param>
    public async Task<CollectionCounts> SweepAsync(
        string rootPrefix, TimeSpan uploadAge, CancellationToken cancellationToken, Func<TimeSpan, Task>? rest = null)
    {
        var (before, seen) = (_seen, new Dictionary<RegisterKey, long>());
        var pass = new Pass(PartKeys.PrefixOf(rootPrefix), [], IsOld) { RestAsync = rest };
        var counts = await RunAsync(pass, cancellationToken);
        _seen = seen;
        return counts;

        bool IsOld(RegisterKey lastPart)
        {
            lock (seen)
            {
                var since = seen[lastPart] = before.GetValueOrDefault(lastPart, roots.Time.GetTimestamp());
                return roots.Time.GetElapsedTime(since) >= uploadAge;
            }
        }
    }

    private async Task<CollectionCounts> RunAsync(Pass pass, CancellationToken cancellationToken)
    {
        var counts = default(CollectionCounts);
        var query = new ListQuery(pass.Prefix) { After = pass.After, Through = pass.Through };
        do
        {
            var began = roots.Time.GetTimestamp();
            var page = await parts.Registers.ListAsync(query, cancellationToken);
            await (pass.RestAsync?.Invoke(roots.Time.GetElapsedTime(began)) ?? Task.CompletedTask);
            if (page.Registers.Count > 0 && await FindRestAsync(pass, cancellationToken) is { } rest)
            {
                return counts with { Rest = rest };
            }

            var (next, groups) = (page.Next, Parse(page).GroupBy(static found => PartKeys.StemOfPart(found.Key)));
            counts = counts.Add(new(0, 0, 0, Skipped: page.Unreadable.Count));
            foreach (var some in groups.Chunk(RootsAtOnce))
            {
                var results = await Task.WhenAll(some.Select(one => JudgeAsync(pass, [.. one], cancellationToken)));
                foreach (var (done, namedThrough) in results)
                {
                    counts = counts.Add(done);
                    next = namedThrough > next ? namedThrough : next; // A long log costs one page.
                }
            }

            query = query with { After = next };
        }
        while (query.After is not null);

        return counts;
    }

    private async Task<string?> FindRestAsync(Pass pass, CancellationToken cancellationToken) =>
        (await parts.RestsAsync(cancellationToken)).FirstOrDefault(why => why != PartStore.Loss || !pass.IgnoresLoss);

    /// <summary>Handles listed parts of one root. Also returns how far the root names those that follow.</summary>
    private async Task<(CollectionCounts Counts, RegisterKey? NamedThrough)> JudgeAsync(
        Pass pass, Found[] listed, CancellationToken cancellationToken)
    {
        if (await ReadRootAsync(listed[^1], cancellationToken) is not var (root, read, claims))
        {
            return (new(0, 0, 0, Skipped: listed.Length), null);
        }

        var byClaim = listed.ToLookup(found => claims.Of(found.Part) switch
        {
            Claim.Pending when pass.Abandoned.Contains(found.Part.Id) => Claim.None,
            var claim => claim,
        });

        // A loss may have been accepted between the look at the reasons and the read of the root.
        if (byClaim[Claim.None].Any() && await FindRestAsync(pass, cancellationToken) is not null)
        {
            return (new(0, 0, 0, Skipped: listed.Length), null);
        }

        var counts = await DeleteAsync(byClaim[Claim.None], cancellationToken);
        var uploads = byClaim[Claim.Pending].GroupBy(static found => found.Part.Id).ToList();
        Guid[] old = [.. uploads.Where(one => pass.IsOld?.Invoke(one.Last().Key) == true).Select(one => one.Key)];
        if (old.Length > 0 && await CancelAsync(root, read, claims, old, cancellationToken))
        {
            // The parts are judged again, by the root as it is now.
            Found[] pending = [.. byClaim[Claim.Pending]];
            var (again, _) = await JudgeAsync(pass with { IsOld = null }, pending, cancellationToken);
            return (counts.Add(again with { Cancelled = old.Length }), null);
        }

        return (
            counts with { Waiting = uploads.Count },
            claims.FindRange(listed[^1].Part) is { } range ? PartKeys.Of(root, new(range.Id, range.Last)) : null);
    }

    /// <summary>Reads the root of a part; null if that fails. An unreadable root permits nothing.</summary>
    private async Task<(RegisterKey Root, Outcome.Applied Read, Claims Claims)?> ReadRootAsync(
        Found part, CancellationToken cancellationToken)
    {
        try
        {
            var key = part.Root;
            if (key is null && await parts.Registers.GetAsync(part.Key, cancellationToken) is Outcome.Applied named)
            {
                key = PartKeys.RootOf(part.Key, named.Current.Payload.Span);
            }

            return key is { } root && !SystemKeys.Contains(root)
                && await roots.GetAsync(root, cancellationToken) is Outcome.Applied read
                ? (root, read, new Claims(read.Current))
                : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private async Task<CollectionCounts> DeleteAsync(IEnumerable<Found> garbage, CancellationToken cancellationToken)
    {
        var counts = default(CollectionCounts);
        foreach (var some in garbage.Chunk(DeletionsAtOnce))
        {
            // Conditional, because a restore may have written the part again since, for a root that names it.
            var outcomes = await Task.WhenAll(some.Select(found => parts.Registers.ExecuteAsync(
                found.Key, NewOperation(new Change.Delete(found.ETag)), timeout: null, cancellationToken)));
            counts = counts.Add(new(
                Deleted: outcomes.Count(static outcome => outcome is Outcome.Applied),
                Cancelled: 0,
                Waiting: 0,
                Skipped: outcomes.Count(static outcome => outcome is not (Outcome.Applied or Outcome.Refused))));
        }

        return counts;
    }

    /// <summary>Ends uploads by a change of their root, which its readers and writers do not notice.</summary>
    private async Task<bool> CancelAsync(
        RegisterKey root, Outcome.Applied read, Claims claims, Guid[] uploads, CancellationToken cancellationToken)
    {
        try
        {
            var change = claims.Root is { Kind: not RootKind.Value } header
                ? new Change.CompareAndSwap(
                    read.Current.ETag, (header with { Pending = header.Pending.RemoveRange(uploads) }).Encode())
                : await LargeValues.RenewAsync(parts, root, read.Current, cancellationToken);
            return change is not null && await TryChangeAsync(root, read, change, cancellationToken);
        }
        catch (Exception failure) when (failure is InvalidDataException or ArgumentException)
        {
            return false; // A root that is damaged, or over a lowered limit, must not stop the sweep.
        }
    }

    /// <summary>The token of the fence itself neither raises it nor admits a former holder.</summary>
    private async Task<bool> TryChangeAsync(
        RegisterKey root, Outcome.Applied read, Change change, CancellationToken cancellationToken) =>
        await roots.ExecuteAsync(
            root, NewOperation(change) with { Token = read.Fence }, timeout: null, cancellationToken)
            is Outcome.Applied;

    private static Operation NewOperation(Change change) => new(new OperationId(Surroundings.NewGuid()), change);

    private static IEnumerable<Found> Parse(RegisterPage page)
    {
        foreach (var register in page.Registers)
        {
            if (PartKeys.TryParse(register.Key, out var part, out var root))
            {
                yield return new Found(register.Key, register.ETag, part, root);
            }
        }
    }

    /// <param name="Prefix">The beginning of the parts' keys.</param>
    /// <param name="Abandoned">Pending uploads that are garbage.</param>
    /// <param name="IsOld">Tells by its last part whether an upload is to be ended; null in a writer's pass.</param>
    private sealed record Pass(string Prefix, IReadOnlyCollection<Guid> Abandoned, Func<RegisterKey, bool>? IsOld)
    {
        public RegisterKey? After { get; init; }

        public RegisterKey? Through { get; init; }

        public bool IgnoresLoss { get; init; }

        public Func<TimeSpan, Task>? RestAsync { get; init; }
    }

    private readonly record struct Found(RegisterKey Key, ETag ETag, PartId Part, RegisterKey? Root);
}
