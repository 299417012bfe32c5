using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.AdoNet;

/// <summary>
/// Checks that a server does what the statements of its dialect rely on. A product that only speaks the same protocol,
/// or a proxy, may not. It runs on the draft of a new replica, and leaves its tables empty.
/// </summary>
internal sealed class Conformance(ReplicaSession one, ReplicaSession other, Head draft)
{
    private const int Races = 4;

    /// <summary>In the order of their bytes. Padding, a collation or a short index would confuse them.</summary>
    private static readonly RegisterKey[] Keys =
    [
        .. new[]
        {
            "\0", "'\\", "B", "a", "a\0", "a ", new string('k', RegisterKey.BytesMax - 1) + "a",
            new string('k', RegisterKey.BytesMax - 1) + "b", "\uFFFD", "\U0001F600",
        }.Select(static text => new RegisterKey(text)),
    ];

    private static readonly byte[] Value = [.. Enumerable.Range(0, 9_000).Select(static i => (byte)i)];

    private Head _head = draft;

    /// <returns>What the server has done wrong, or null; and the head after the check.</returns>
    public static async Task<(string? Problem, Head Head)> CheckAsync(
        ReplicaSession one, ReplicaSession other, Head draft)
    {
        var check = new Conformance(one, other, draft);
        var problem = await check.ClearAsync() // An interrupted check may have left rows.
            ?? await check.CheckKeysAsync()
            ?? await check.CheckConditionsAsync()
            ?? await check.CheckRacesAsync()
            ?? await check.CheckSnapshotAsync()
            ?? await check.ClearAsync();
        return (problem, check._head);
    }

    private static RowWrite Row(RegisterKey key, long stamp) =>
        new(new(key, stamp, new AcceptorRow(new(stamp, default), new(stamp, default), Value)), KeepsValue: false);

    private static async Task<IReadOnlyList<StoredRow>> ListAsync(ReplicaSession session) =>
        (await TablePages.ReadAsync(session.Tables, new ScanRequest(0, "", null, 100) { WithValues = true })).Read.Rows;

    private static async Task<long> StampOfAsync(ReplicaSession session, RegisterKey key) =>
        (await session.Tables.ReadAsync([key])).Rows is [var row] ? row.Stamp : 0;

    private async Task<string?> CheckKeysAsync()
    {
        await one.Tables.WriteAsync(_head, [.. Keys.Select(static key => Row(key, stamp: 1))]);
        var rows = await ListAsync(other);
        return rows.Select(static row => row.Key).SequenceEqual(Keys)
            && rows.All(static row => row.Row.Value.Span.SequenceEqual(Value))
                ? null
                : "keys and records do not come back as they were written, in the order of their bytes.";
    }

    private async Task<string?> CheckConditionsAsync() =>
        await one.Tables.WriteAsync(_head, [Row(Keys[0], stamp: 2), Row(Keys[1], stamp: 1)])
        || await one.Tables.WriteAsync(_head with { Generation = ~_head.Generation }, [Row(Keys[0], stamp: 2)])
        || await StampOfAsync(other, Keys[0]) != 1
            ? "a batch whose condition does not hold is not rolled back."
            : null;

    private async Task<string?> CheckRacesAsync()
    {
        for (var stamp = 2; stamp < 2 + Races; stamp++)
        {
            RowWrite[] rows = [Row(Keys[0], stamp), Row(Keys[^1], stamp)];
            var results = await Task.WhenAll(one.Tables.WriteAsync(_head, rows), other.Tables.WriteAsync(_head, rows));
            if (results[0] == results[1] || await StampOfAsync(other, Keys[0]) != stamp)
            {
                return "of two concurrent batches for one register, not exactly one succeeds.";
            }
        }

        return null;
    }

    private async Task<string?> CheckSnapshotAsync()
    {
        await other.BeginSnapshotAsync();
        await other.Tables.ReadAsync([]);
        var isWritten = await one.Tables.WriteAsync(_head, [Row(Keys[1], stamp: 2)]);
        var seen = await StampOfAsync(other, Keys[1]);
        await other.EndSnapshotAsync();
        return isWritten && seen == 1 ? null : "a snapshot shows a write that came after it.";
    }

    private async Task<string?> ClearAsync()
    {
        var rows = await ListAsync(one);
        if (!rows.All(static row => Keys.Contains(row.Key)))
        {
            return "its table of registers has rows that this check has not written.";
        }

        var next = _head with { Generation = AdoNetAcceptor.NewGeneration() };
        if (!await one.Tables.ReplaceHeadAsync(_head, next, rows))
        {
            return "rows and the head are not changed together.";
        }

        _head = next;
        return (await ListAsync(other)).Count == 0 ? null : "deleted rows are still there.";
    }
}
