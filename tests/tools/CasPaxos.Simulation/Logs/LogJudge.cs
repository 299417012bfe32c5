using System.Collections.Immutable;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;

namespace CasPaxos.Simulation.Logs;

/// <summary>What a caller asked for when it appended a batch.</summary>
/// <param name="Entries">The entries, each unlike all others.</param>
/// <param name="Writer">The id of the exclusive writer; empty for none.</param>
/// <param name="Index">The expected index; null for any.</param>
internal sealed record Intent(byte[][] Entries, Func<Guid> Writer, long? Index);

/// <summary>
/// The checker of logs. It keeps each log as a plain list, from the order in which batches first appear in the root,
/// and compares every answer with that list. It uses none of the rules, only the parser.
/// </summary>
internal sealed class LogJudge
{
    /// <summary>With the sizes of the simulation, a root that keeps to its limits has fewer batches.</summary>
    private const int RootBatchesMax = 21;

    private readonly Dictionary<Guid, Intent> _intents = [];
    private readonly HashSet<Guid> _failed = [];

    public string? Violation { get; private set; }

    /// <summary>All that was applied so far. A restore sets it back.</summary>
    public Truth Now { get; set; } = new(null, [], []);

    public long Appends { get; private set; }

    public long Reads { get; private set; }

    public void Require(bool condition, string violation) => Violation ??= condition ? null : violation;

    public void TakeIntent(LogBatch batch, Intent intent) => _intents[batch.Id] = intent;

    /// <summary>Takes a state of the root register, at the moment when it is applied.</summary>
    public void TakeRoot(Snapshot state)
    {
        var (before, root) = (Now.Root, state.Exists ? LogRootFormat.Decode(state.Payload) : null);
        Now = Now with { Root = root };
        if (root is null)
        {
            return;
        }

        if (before is null)
        {
            Require(!Now.Logs.ContainsKey(root.Id), "the id of a deleted log has returned");
            Now = Now with { Logs = Now.Logs.SetItem(root.Id, []) };
        }

        Require(!(root.First < before?.First), "trimmed entries have returned");
        Require(!(root.Snapshot?.Index < before?.Snapshot?.Index), "a snapshot has replaced a newer one");
        Require(!(root.Snapshot?.Index < root.First), "entries between the snapshot and the first one are lost");
        Require(root.Batches.Count() <= RootBatchesMax, "the root grows with the log");
        foreach (var batch in root.Batches.Where(batch => batch.Start.Index >= (before?.Next ?? 0)))
        {
            var (intent, entries) = (_intents[batch.Id], Now.Logs[root.Id]);
            Require(!Now.Batches.ContainsKey(batch.Id), "a batch was appended twice");
            Require(
                !_failed.Contains(batch.Id), "a batch was appended after its caller was told that it never would be");
            Require(intent.Writer() == before?.Writer, "somebody else than the exclusive writer has appended");
            Require((intent.Index ?? entries.Count) == entries.Count, "a batch is not at its expected index");
            Now = new(
                root,
                Now.Logs.SetItem(root.Id, entries.AddRange(intent.Entries)),
                Now.Batches.SetItem(batch.Id, entries.Count));
        }
    }

    public void TakeAnswer(LogBatch batch, AppendResult result)
    {
        Appends += result.Applied ? 1 : 0;
        if (result.Applied)
        {
            Require(Now.Batches.GetValueOrDefault(batch.Id, -1) == result.Index, "an acknowledged batch is not there");
        }
        else
        {
            Require(result.Index != _intents[batch.Id].Index, "a batch was refused at its expected index");
            TakeFailure(batch);
        }
    }

    /// <summary>Takes the answer that a batch was not appended, and never will be.</summary>
    public void TakeFailure(LogBatch batch)
    {
        Require(!Now.Batches.ContainsKey(batch.Id), "a batch was appended, and its caller was told that it was not");
        _failed.Add(batch.Id);
    }

    public void TakeEntry(Guid log, long index, LogEntry entry)
    {
        Reads++;
        var entries = Now.Logs[log];
        Require(
            entry.Index == index && index < entries.Count && entry.Data.Span.SequenceEqual(entries[(int)index]),
            "a reader got a wrong entry");
    }

    /// <summary>Returns the only right snapshot of a log at an index.</summary>
    public static byte[] SnapshotOf(Guid log, long index) =>
        [.. log.ToByteArray(), .. BitConverter.GetBytes(index), .. new byte[index % 2 * 100]];

    /// <param name="Root">The current root.</param>
    /// <param name="Logs">The entries of every log that has existed, by its id.</param>
    /// <param name="Batches">The index of every batch that was appended.</param>
    public sealed record Truth(
        LogRoot? Root,
        ImmutableDictionary<Guid, ImmutableList<byte[]>> Logs,
        ImmutableDictionary<Guid, long> Batches);
}
