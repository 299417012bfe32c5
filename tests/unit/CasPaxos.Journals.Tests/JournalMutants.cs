using CasPaxos.Simulation;

namespace CasPaxos.Journals.Tests;

/// <summary>Ways to break imports of logs, journaled grains and state machines (rules 41 and 42).</summary>
internal static class JournalMutants
{
    public static IReadOnlyList<Mutant> All { get; } =
    [
        new(
            "import-deletes-first",
            "An import deletes a log, and then creates it again.",
            new Patch(
                "RegisterImport.cs",
                "if (!mustWait && await TryAsync(change) is not null)",
                """
                if (change is Change.CompareAndSwap swap
                    && await TryAsync(new Change.Delete(found.Current.ETag)) is not null
                    && await TryAsync(new Change.Create(swap.Payload)) is not null)
                """)),
        new(
            "import-keeps-era",
            "An imported log goes on writing segments under the id that its later history has used.",
            new Patch("RootRegister.cs", "WriterRules.NeedsEra(seen.Root, seen.ETag)", "seen.Root.Eras.IsEmpty")),
        new(
            "import-lets-collector-run",
            "The collector deletes the parts that an import has written before their root.",
            new Patch("RootImport.cs", "await _parts.RestAsync(reason, cancellationToken);", "")),
        new(
            "grain-appends-by-index",
            "A grain appends at its index, whatever history the log has there.",
            new Patch("EventLog.cs", "new Condition(_at.Next, Seen: Seen)", "new Condition(_at.Next)")),
        new(
            "grain-catches-up-after-import",
            "A grain applies the entries of a replaced log to its former state.",
            new Patch("EventLog.cs", "&& !isReplaced && state.First", "&& state.Next >= _at.Next && state.First")),
        new(
            "condition-outlasts-import",
            "A conditional event is stored after an import, because the version is the same again.",
            new Patch("EventLog.cs", "_replacements++;", "")),
        new(
            "snapshot-outlasts-import",
            "A snapshot of the former history is saved in the log that has replaced it.",
            new Patch("Trimmer.cs", "!WriterRules.Continues(seen, root, index)", "root is null || root.Next < index"))
        {
            From = 112,
        },
        new(
            "clear-outlasts-its-caller",
            "A clear is sent again after it was cancelled.",
            new Patch("EventAdaptor.cs", "TryClearAsync(batch, clear.Cancellation)", "TryClearAsync(batch, default)")),
        new(
            "clear-drops-later-events",
            "A clear drops the events that were raised after it, as Orleans' own does.",
            new Patch("EventAdaptor.cs", "ForEach(clear.Earlier,", "ForEach(GetCurrentBatchOfUpdates(),")),
        new(
            "withdrawal-sends-again",
            "A cancelled clear in doubt is sent once more, to learn its outcome.",
            new Patch("Appender.cs", "batch.AttemptOn(register.Key).InDoubt is not null", "batch.Count == 0")),
        new(
            "machine-appends-by-index",
            "A state machine appends a command that it has checked against a replaced history.",
            new Patch("ReplicatedStateMachine.cs", "new(_replica.Next, Seen: _replica.Log)", "new(_replica.Next)"),
            new Patch("ReplicatedStateMachine.cs", " && IsContinuedBy(result.State))", ")")),
        new(
            "machine-catches-up-after-import",
            "A state machine applies the commands of a replaced log to its former state.",
            new Patch("ReplicatedStateMachine.cs", " || !IsContinuedBy(state))", ")")),
    ];
}
