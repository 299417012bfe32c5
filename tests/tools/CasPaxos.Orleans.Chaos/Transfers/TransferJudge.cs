namespace CasPaxos.Orleans.Chaos.Transfers;

/// <summary>What the caller of a transfer was told.</summary>
internal enum Told
{
    Acknowledged,
    Aborted,
    InDoubt,
}

/// <summary>One transaction. All times are timestamps of the stopwatch.</summary>
internal sealed record Transfer(long Number, long[] Accounts, long Began, long Ended, Told Told, string? Failure);

/// <summary>A backup, and the end of the cluster that was then restored from it.</summary>
internal sealed record Rollback(long BackupBegan, long BackupEnded)
{
    public long KillBegan { get; set; }

    public long KillEnded { get; set; } = long.MaxValue;
}

/// <summary>Compares what callers were told with what the accounts have.</summary>
internal static class TransferJudge
{
    /// <summary>Returns the number of each wrong transfer, and what is wrong.</summary>
    /// <param name="transfers">All transfers between these accounts.</param>
    /// <param name="books">The numbers in each account, at one moment.</param>
    /// <param name="rollbacks">The restores so far.</param>
    /// <param name="audited">When the reading of the books began.</param>
    public static IEnumerable<(long Number, string Problem)> Judge(
        IEnumerable<Transfer> transfers, Dictionary<long, long[]> books, List<Rollback> rollbacks, long audited)
    {
        var places = books.SelectMany(book => book.Value.Select(number => (number, book.Key)))
            .ToLookup(static one => one.number, static one => one.Key);
        foreach (var transfer in transfers)
        {
            var found = places[transfer.Number].Order().ToList();
            var mayBeLost = rollbacks.Exists(one => transfer.Ended > one.BackupBegan && transfer.Began < one.KillEnded);
            var mustBeLost = rollbacks.Exists(one =>
                transfer.Began > one.BackupEnded && transfer.Ended < one.KillBegan && audited > one.KillEnded);
            var isRight = found is []
                ? transfer.Told != Told.Acknowledged || mayBeLost
                : found.SequenceEqual(transfer.Accounts) && transfer.Told != Told.Aborted && !mustBeLost;
            if (!isRight)
            {
                yield return (transfer.Number, $"{transfer.Told} for {string.Join(' ', transfer.Accounts)}, but " +
                    $"found in [{string.Join(' ', found)}]. {transfer.Failure}");
            }
        }

        foreach (var (one, other) in books.SelectMany(_ => books, static (one, other) => (one, other)))
        {
            var pairs = one.Value.Intersect(other.Value).Zip(other.Value.Intersect(one.Value));
            foreach (var (number, _) in pairs.Where(static pair => pair.First != pair.Second).Take(1))
            {
                yield return (number, $"accounts {one.Key} and {other.Key} have it in different orders.");
            }
        }
    }
}
