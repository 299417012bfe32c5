using CasPaxos.Registers.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// A copy of one register and its parts, as a client that only reads. The providers' code gets nothing else during a
/// rehearsal, so it cannot change the cluster, not even with a sealed read or a renewed time of expiry.
/// </summary>
internal sealed class RegisterCopy(RegisterKey root, ReadOnlyMemory<byte> value, PartSpool spool)
    : IRegisterClient, IHasParts
{
    private const int PageBytesMax = 4 * 1024 * 1024;

    private static readonly ETag AnyETag = new(Guid.AllBitsSet, Version: 1);

    private static readonly Comparer<PartSpool.Part> ByKey =
        Comparer<PartSpool.Part>.Create(static (left, right) => left.Key.CompareTo(right.Key));

    /// <summary>For a provider that is made only for its serializers.</summary>
    public static RegisterCopy None { get; } = new(root: default, value: default, new PartSpool(buckets: 1));

    public TimeProvider Time => Surroundings.Clock;

    public PartStore Parts => field ??= new PartStore(this, this);

    private List<PartSpool.Part> Index => field ??= spool.Find(root);

    /// <exception cref="InvalidDataException">A part is missing or damaged.</exception>
    public async Task<Snapshot> ReadWholeAsync(CancellationToken stop) =>
        await LargeValues.ReadAsync(this, root, new Snapshot(AnyETag, value), stop);

    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        operation.Change.IsRead
            ? ReadPossiblyStaleAsync(key, cancellationToken)
            : throw new InvalidOperationException($"A copy changes nothing, also not the register '{key}'.");

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default)
    {
        var found = key == root ? new Snapshot(AnyETag, value)
            : Search(key) is >= 0 and var index ? new Snapshot(AnyETag, spool.Read(Index[index]))
            : new Snapshot(ETag.Absent, default);
        return Task.FromResult<Outcome>(new Outcome.Applied(found.ETag, found));
    }

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        var (page, bytes) = (new List<ListedRegister>(), 0L);
        var start = Search(query.After ?? new RegisterKey(query.Prefix));
        foreach (var part in Index.Skip(start < 0 ? ~start : start + 1).TakeWhile(
            part => part.Key.Text.StartsWith(query.Prefix, StringComparison.Ordinal) && !(part.Key > query.Through)))
        {
            if (page.Count == query.Limit || bytes >= PageBytesMax)
            {
                return Task.FromResult(new RegisterPage(page, page[^1].Key));
            }

            page.Add(new ListedRegister(part.Key, AnyETag) { Value = spool.Read(part) });
            bytes += part.Length;
        }

        return Task.FromResult(new RegisterPage(page, Next: null));
    }

    public Exception ToException(RegisterKey key, Outcome outcome) =>
        new InvalidDataException($"The copy of the register '{key}' cannot be read.");

    private int Search(RegisterKey key) => Index.BinarySearch(new PartSpool.Part(key, 0, 0), ByKey);
}
