using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage;

/// <summary>Lists grain states by scanning their registers.</summary>
/// <param name="storages">Finds a storage by its name.</param>
/// <param name="types">Finds the grain type of a class or an interface.</param>
internal sealed class GrainStateLister(Func<string?, StorageParts> storages, Func<Type, GrainType> types)
    : IGrainStateLister
{
    /// <summary>Other states of the same grains lie in between, so small pages scan more than they return.</summary>
    private const int ScanRowsLeast = 100;

    public IAsyncEnumerable<ListedGrain> ListIdsAsync(
        GrainStateQuery query, CancellationToken cancellationToken = default) =>
        Scan(query, withStates: false, cancellationToken).Select(static row => new ListedGrain
        {
            GrainId = row.Grain,
            ETag = row.ETag,
            Cursor = GrainStateRange.CursorOf(row.Key),
            Failure = row.Failure,
            ExpiresAt = row.ExpiresAt,
        });

    public IAsyncEnumerable<ListedGrainState<TState>> ListAsync<TState>(
        GrainStateQuery query, CancellationToken cancellationToken = default)
    {
        var rows = Scan(query, withStates: true, cancellationToken);
        var parts = storages(query.StorageName);
        var record = parts.Transactional.FindRecord(
            query.Class is { } grainClass ? types(grainClass) : query.GrainType, query.StateName);
        var committed = TransactionalCodec.Of(record, parts.Codec) is { } codec && codec.Kind.State == typeof(TState)
            ? codec
            : null;
        return rows.Select(row => Deserialize<TState>(parts, committed, row));
    }

    public async Task<GrainStatePage<TState>> ListPageAsync<TState>(
        GrainStateQuery query, CancellationToken cancellationToken = default)
    {
        var states = await ListAsync<TState>(query, cancellationToken).Take(query.PageSize + 1)
            .ToListAsync(cancellationToken);
        return states.Count > query.PageSize
            ? new GrainStatePage<TState> { States = states[..^1], Next = states[^2].Cursor }
            : new GrainStatePage<TState> { States = states };
    }

    /// <summary>Checks the query at once, and not only when the enumeration begins.</summary>
    private IAsyncEnumerable<Row> Scan(GrainStateQuery query, bool withStates, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentOutOfRangeException.ThrowIfLessThan(query.PageSize, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(query.PageSize, RegisterPage.Max);
        var parts = storages(query.StorageName);
        if (parts.Gate.Phase is MovePhase.Prepare or MovePhase.Move && !query.AllowIncomplete)
        {
            throw new InvalidOperationException(
                $"The listing would miss states, because {parts.Gate.Subject} is in phase {parts.Gate.Phase} of a " +
                $"move. Finish the move, or set {nameof(query.AllowIncomplete)} to list those that have moved.");
        }

        var type = query.Class is { } grainClass ? types(grainClass)
            : query.GrainType.IsDefault ? throw new ArgumentException("The query has no grain type.", nameof(query))
            : query.GrainType;
        var range = new GrainStateRange(
            parts.Options.KeyPrefix, parts.ServiceId, type, query.KeyPrefix ?? "", query.StateName);
        var limit = Math.Clamp(query.PageSize + 1, ScanRowsLeast, RegisterPage.Max);
        var queries = range.QueriesAfter(query.After)
            .Select(one => one with { Limit = limit, WithValues = true, KeepsPacked = true });
        var rows = ScanAsync(parts.Registers, range, queries, withStates, cancellationToken);
        return parts.Expiry.FindRule(type, query.StateName) is { } rule
            ? AddDueTimesAsync(rows, parts.Expiry.Keeper, rule, cancellationToken)
            : rows;
    }

    private static async IAsyncEnumerable<Row> AddDueTimesAsync(
        IAsyncEnumerable<Row> rows,
        ExpiryKeeper keeper,
        AgeRule rule,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var row in rows.WithCancellation(cancellationToken))
        {
            var now = (keeper.Last ?? await keeper.ReadAsync(cancellationToken)).Now;
            yield return row.Failure is null && ExpiryRules.FindFate(row.Mark, keeper.Settings, rule, now) is { } fate
                ? row with { ExpiresAt = TimeProvider.System.GetUtcNow().AddMilliseconds(fate.Due - now) }
                : row;
        }
    }

    private static async IAsyncEnumerable<Row> ScanAsync(
        IRegisterClient registers,
        GrainStateRange range,
        IEnumerable<ListQuery> queries,
        bool withStates,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var query in queries)
        {
            var after = query.After;
            do
            {
                var page = await registers.ListAsync(query with { After = after }, cancellationToken);
                var rows = page.Registers.Select(register => Decode(range, register, withStates))
                    .Concat(page.Unreadable.Select(one => Damaged(range, one.Key, new(one.Problem))));

                // In the order of keys, or a cursor could skip a damaged register. A grain type may begin like a hash.
                foreach (var found in rows.OfType<Row>().OrderBy(static row => row.Key))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    if (range.IsHashed(found.Key) == (query.Prefix == range.HashPrefix)
                        && await CompleteAsync(registers, range, found, cancellationToken) is { } row)
                    {
                        yield return row;
                    }
                }

                after = page.Next;
            }
            while (after is not null);
        }
    }

    /// <summary>Reads the parts of a state only when its turn has come, so that a page need not hold many.</summary>
    private static async ValueTask<Row?> CompleteAsync(
        IRegisterClient registers, GrainStateRange range, Row row, CancellationToken cancellationToken)
    {
        if (row.Root is not { } root)
        {
            return row;
        }

        try
        {
            return await LargeValues.ReadAsync(registers, row.Key, root, cancellationToken) is { Exists: true } whole
                && DecodeWhole(range, new ListedRegister(row.Key, whole.ETag) { Value = whole.Payload }) is { } decoded
                ? decoded with { Mark = LargeValues.Open(row.Key, root).Mark }
                : null;
        }
        catch (InvalidDataException failure)
        {
            return Damaged(range, row.Key, failure);
        }
    }

    private static Row? Decode(GrainStateRange range, ListedRegister register, bool withStates)
    {
        if (!Root.IsRoot(register.Value.Span))
        {
            return DecodeWhole(range, register);
        }

        var (key, root) = (register.Key, new Snapshot(register.ETag, register.Value));
        if ((range.IsHashed(key) ? default(GrainId) : range.FindGrain(key.Text)) is not { } grain)
        {
            return null;
        }

        // Only the parts have the name of a hashed key, and tell a small value from the marker of a clear.
        return !withStates && !range.IsHashed(key) && LargeValues.FindLargeETag(root) is { } etag
            ? new Row(key, grain, etag.ToString(), default, Failure: null) { Mark = LargeValues.Open(key, root).Mark }
            : new Row(key, grain, ETag: null, default, Failure: null) { Root = root };
    }

    private static Row? DecodeWhole(GrainStateRange range, ListedRegister register)
    {
        try
        {
            var record = GrainStateRecord.Parse(register.Key, register.Value, withContent: false);
            var stored = LargeValues.Open(register.Key, new(register.ETag, register.Value));
            var name = range.IsHashed(register.Key) ? record.FullName : register.Key.Text;
            return !record.Cleared && name is not null && range.FindGrain(name) is { } grain
                ? new Row(register.Key, grain, $"{stored.ETag}", register.Value, Failure: null) { Mark = stored.Mark }
                : null;
        }
        catch (InvalidDataException failure)
        {
            return Damaged(range, register.Key, failure);
        }
    }

    /// <summary>A hashed key does not show whether it belongs to the query, so it is reported in any case.</summary>
    private static Row? Damaged(GrainStateRange range, RegisterKey key, InvalidDataException failure) =>
        (range.IsHashed(key) ? default(GrainId) : range.FindGrain(key.Text)) is { } grain
            ? new Row(key, grain, ETag: null, default, failure)
            : null;

    private static ListedGrainState<TState> Deserialize<TState>(
        StorageParts parts, TransactionalCodec? committed, Row row)
    {
        var (state, version, failure) = (default(TState), 0, row.Failure);
        try
        {
            if (failure is null)
            {
                var record = GrainStateRecord.Parse(row.Key, row.Value);
                version = record.Version;
                state = committed is null
                    ? parts.Codec.Read<TState>(record, owner: null)
                    : (TState?)committed.ReadCommitted(record);
                state ??= parts.Activators.GetActivator<TState>().Create();
            }
        }
#pragma warning disable CA1031 // The serializer is the application's, and the caller gets its exception.
        catch (Exception thrown)
#pragma warning restore CA1031
        {
            failure = thrown;
        }

        return new ListedGrainState<TState>(state!)
        {
            GrainId = row.Grain,
            ETag = failure is null ? VersionedETag.Of<TState>(row.ETag, version) : row.ETag,
            StoredVersion = version,
            Cursor = GrainStateRange.CursorOf(row.Key),
            Failure = failure,
            ExpiresAt = row.ExpiresAt,
        };
    }

    private sealed record Row(
        RegisterKey Key, GrainId Grain, string? ETag, ReadOnlyMemory<byte> Value, Exception? Failure)
    {
        /// <summary>The register, if its parts are still to be read.</summary>
        public Snapshot? Root { get; init; }

        public ExpiryMark Mark { get; init; }

        public DateTimeOffset? ExpiresAt { get; init; }
    }
}
