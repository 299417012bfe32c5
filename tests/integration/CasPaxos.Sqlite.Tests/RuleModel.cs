using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>What the pure rules make of a sequence of batches and restarts.</summary>
internal sealed class RuleModel
{
    /// <summary>Add it to the step after a restart. The ballots are then above the ceiling.</summary>
    public const int StepsOfRestart = 9_000_000;

    private const int MemoryBytes = 48 * 1009; // No two keys of the tests share a cell, as in the store.

    /// <summary>In the tree of the keys, outside of it, and past the recent rows.</summary>
    private static readonly int[] Sizes = [0, 0, 600, 9_000, 9_010, 13_000];

    private readonly SortedDictionary<RegisterKey, AcceptorRow> _rows = [];
    private PromiseMemory _promises = PromiseMemory.Open(0, MemoryBytes);
    private AcceptorState _state = new(Epoch: 1, Ballot.Zero, Row: null);

    /// <summary>All rows, and the floors of a listing.</summary>
    public string Rows => Describe(
        _rows.Select(static row => new ScannedRow(row.Key, row.Value.Accepted, row.Value.Value, row.Value.Promised)),
        PromiseMemory.Listed(new Floors(_state.Floor, _state.VersionFloor), _promises.Ceiling));

    /// <summary>Gives the value of an accept one of the sizes that the store treats differently.</summary>
    public static AcceptorRequest Resize(AcceptorRequest request, Random random) =>
        request is AcceptorRequest.Accept accept && accept.Value.Span[0] == 'v'
            ? accept with { Value = (byte[])[.. accept.Value.Span, .. new byte[Sizes[random.Next(Sizes.Length)]]] }
            : request;

    /// <summary>Returns the <see cref="Rows"/> of a store, in short pages.</summary>
    public static async Task<string> RowsOfAsync(IAcceptor acceptor)
    {
        var rows = new List<ScannedRow>();
        ScanPage page;
        do
        {
            var after = rows.Count > 0 ? rows[^1].Key : default(RegisterKey?);
            page = await acceptor.ScanAsync(new ScanRequest(1, "", after, 2) { WithValues = true }, default);
            rows.AddRange(page.Rows);
        }
        while (!page.Complete);

        return Describe(rows, page.Floors);
    }

    public void Restart() => _promises = PromiseMemory.Open(_promises.Ceiling, MemoryBytes);

    public List<AcceptorReply> Ask(IEnumerable<AcceptorCall> batch) => [.. batch.Select(Ask)];

    private static string Describe(IEnumerable<ScannedRow> rows, Floors floors) => floors + string.Concat(rows.Select(
        static row => $"; {row.Key} {row.Promised} {Text(new AcceptorReply.Report(row.AcceptedBallot, row.Value))}"));

    private AcceptorReply Ask(AcceptorCall call)
    {
        var state = _state with { Row = _rows.GetValueOrDefault(call.Key) };
        var (reply, persist) = _promises.Decide(call.Key, state, call.Request, Ballot.CounterAt(DateTimeOffset.UtcNow));
        _promises.Commit();
        _state = persist ?? state;
        _rows.Remove(call.Key);
        if (_state.Row is { } row)
        {
            _rows[call.Key] = row;
        }

        return reply;
    }
}
