using System.Collections.Immutable;
using CasPaxos.Logs.Formats;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>
/// Knows every state that one log has stood for. A state is the list of the entries since the last clear. The judge
/// learns them from the roots as the store applies them, and uses none of the rules, only the parser.
/// </summary>
/// <param name="read">Returns the text of an entry; null for a clear.</param>
/// <param name="fail">Takes a violation.</param>
internal sealed class HistoryJudge(Func<ReadOnlyMemory<byte>, string?> read, Action<string> fail)
{
    private readonly Dictionary<(Guid Change, Guid Era), (ImmutableList<string> Entries, int Sum)> _afterChange = [];
    private readonly Dictionary<int, int> _lastSeen = new() { [0] = 0 };
    private readonly HashSet<Guid> _batches = [];
    private readonly HashSet<string> _stored = [];
    private (ImmutableList<string> Entries, int Sum) _state = ([], 0);
    private long _next;

    /// <summary>Raised with the id of a clear's batch, and the entries that it removes.</summary>
    public event Action<Guid, IReadOnlyList<string>>? Cleared;

    /// <summary>The number of the log's changes so far.</summary>
    public int Moment { get; private set; }

    public IReadOnlyList<string> Entries => _state.Entries;

    /// <summary>Adds an entry to the checksum of a state. It must be the same in each run.</summary>
    public static int Add(int sum, string entry) =>
        entry.Aggregate(sum + 1, static (hash, letter) => int.RotateLeft((hash ^ letter) * 16_777_619, 5));

    public bool WasStored(string entry) => _stored.Contains(entry);

    public bool HasBatch(Guid id) => _batches.Contains(id);

    /// <summary>True if the log has stood for a state at some time since a moment.</summary>
    public bool WasState(int sum, int since) => _lastSeen.GetValueOrDefault(sum, -1) >= since;

    public void TakeRoot(Snapshot register)
    {
        if (!register.Exists)
        {
            fail("a log was absent, although nobody deleted it");
            return;
        }

        // Only an import brings an earlier change back, with its era.
        var root = LogRootFormat.Decode(register.Payload);
        var change = (root.Recent[^1], root.ChunkId);
        if (_afterChange.TryGetValue(change, out var earlier))
        {
            _state = earlier;
        }
        else if (root.Next > _next)
        {
            var batch = root.Batches.Last();
            _batches.Add(batch.Id);
            SegmentFormat.DecodeEntries(batch, batch.Content.Inline, from: 0, int.MaxValue)
                .ForEach(entry => Take(batch.Id, read(entry.Data)));
        }

        (_afterChange[change], _next, _lastSeen[_state.Sum]) = (_state, root.Next, ++Moment);
    }

    private void Take(Guid batch, string? entry)
    {
        if (entry is null)
        {
            Cleared?.Invoke(batch, _state.Entries);
            _state = ([], 0);
            return;
        }

        if (!_stored.Add(entry))
        {
            fail("an entry was stored twice");
        }

        _state = (_state.Entries.Add(entry), Add(_state.Sum, entry));
    }
}
