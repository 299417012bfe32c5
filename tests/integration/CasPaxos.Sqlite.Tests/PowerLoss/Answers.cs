using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.PowerLoss;

/// <summary>What a store has told the <see cref="Workload"/> so far, and must know after a power failure.</summary>
/// <param name="earlier">The rows from before the workload; null if there was no store.</param>
internal sealed class Answers(string? earlier)
{
    public const string Initialized = "initialized";
    public const string Promised = "promised";
    public const string Sent = "sent";
    public const string Confirmed = "confirmed";

    private readonly Dictionary<string, List<(long Counter, int Bytes)>> _allowed = [];
    private readonly Dictionary<string, long> _promises = [];
    private bool _exists = earlier is not null;

    /// <summary>Describes the rows that the workload does not touch.</summary>
    public static async Task<string> OtherRowsOfAsync(SqliteAcceptor acceptor)
    {
        var page = await acceptor.ScanAsync(new ScanRequest(1, "", null, 1_000) { WithValues = true }, default);
        Assert.True(page.Complete || page.Rows[^1].Key.Text.StartsWith(Workload.Prefix, StringComparison.Ordinal));
        return string.Join('\n', page.Rows
            .Where(row => !row.Key.Text.StartsWith(Workload.Prefix, StringComparison.Ordinal))
            .Select(row => $"{row.Key} {row.AcceptedBallot} {Convert.ToHexString(row.Value.Span)}"));
    }

    public void Add(string note)
    {
        if (note.Split(' ') is not [var kind, var key, var counter, var bytes])
        {
            _exists = true;
        }
        else if (kind == Promised)
        {
            _promises[key] = long.Parse(counter);
        }
        else
        {
            var before = kind == Confirmed ? [] : _allowed.GetValueOrDefault(key) ?? [(0, 0)];
            _allowed[key] = [.. before, (long.Parse(counter), int.Parse(bytes))];
        }
    }

    /// <summary>Opens the store in a folder, and returns the first answer that it has lost; null if none.</summary>
    public async Task<string?> FindLossAsync(string root)
    {
        if (!_exists && await TestStores.Slots([Workload.OptionsIn(root)])[0].ProbeAsync(default)
            is not { Identity.Complete: true })
        {
            await Workload.InitializeAsync(root);
        }

        await using var acceptor = await Workload.OpenAsync(root);
        if (await OtherRowsOfAsync(acceptor) != (earlier ?? ""))
        {
            return "the rows from before the workload have changed";
        }

        foreach (var (key, allowed) in _allowed)
        {
            var row = Assert.IsType<AcceptorReply.Report>(await acceptor.ReadAsync(key));
            var (counter, bytes) = (row.AcceptedBallot.Counter, row.Value.Length);
            if (!allowed.Contains((counter, bytes)) || (bytes > 0 && !row.Value.Span.SequenceEqual(
                ((AcceptorRequest.Accept)Workload.AcceptOf(key, counter, bytes).Request).Value.Span)))
            {
                return $"{key} is {(counter, bytes)}, not {string.Join(" or ", allowed)}";
            }
        }

        foreach (var (key, counter) in _promises)
        {
            if (await acceptor.AcceptAsync(key, B(counter - 1), "late") is not AcceptorReply.Refused)
            {
                return $"the promise {counter} of {key} is lost";
            }
        }

        return null;
    }
}
