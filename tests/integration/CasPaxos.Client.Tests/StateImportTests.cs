using CasPaxos.Changes;
using CasPaxos.Orleans.Admin;
using CasPaxos.Registers;

namespace CasPaxos.Client.Tests;

/// <summary>How an import handles errors and unknown outcomes of registers.</summary>
public sealed class StateImportTests
{
    private static readonly ImportSettings Settings = new("grains", 1024, Overwrite: true, DryRun: false);

    [Fact]
    public async Task A_write_of_unknown_outcome_is_tried_again_and_found()
    {
        var written = new Snapshot(new ETag(Guid.NewGuid(), 1), new byte[] { 1, 0, 42 });
        var registers = new Registers(
            change => new Outcome.Unknown(new OperationId(Guid.NewGuid()), ETag.Absent, "lost"),
            change => new Outcome.Refused(RefusalReason.Exists, written));

        var import = await RunAsync(registers);

        Assert.Equal((1, 1), (import.Read, import.Count(RowResult.Same)));
    }

    [Fact]
    public async Task A_register_that_changes_while_it_is_overwritten_is_a_conflict()
    {
        var seen = new Snapshot(new ETag(Guid.NewGuid(), 1), new byte[] { 1, 0, 7 });
        var registers = new Registers(
            change => new Outcome.Refused(RefusalReason.Exists, seen),
            change => change is Change.CompareAndSwap swap && swap.Expected == seen.ETag
                ? new Outcome.Refused(RefusalReason.ETagMismatch, seen)
                : throw new InvalidOperationException($"{change}"));

        var import = await RunAsync(registers);

        Assert.Equal(1, import.Count(RowResult.Conflict));
    }

    [Fact]
    public async Task A_register_whose_writer_outbids_every_attempt_is_a_conflict_unless_an_attempt_is_in_doubt()
    {
        static Outcome Outbid(Change change) => new Outcome.Unavailable("late") { WasOutbid = true };

        var import = await RunAsync(new Registers(Outbid, Outbid, Outbid));

        Assert.Equal(1, import.Count(RowResult.Conflict));
        await Assert.ThrowsAsync<AdminException>(() => RunAsync(new Registers(Lose, Outbid, Outbid)));
    }

    [Theory]
    [InlineData(true, ExitCodes.Unknown)]
    [InlineData(false, ExitCodes.Unavailable)]
    internal async Task Registers_that_stay_out_of_reach_end_the_import(bool unknown, int exitCode)
    {
        Outcome Answer(Change change) => unknown
            ? new Outcome.Unknown(new OperationId(Guid.NewGuid()), ETag.Absent, "lost")
            : new Outcome.Unavailable("down");

        var failure = await Assert.ThrowsAsync<AdminException>(
            () => RunAsync(new Registers(Answer, Answer, Answer)));

        Assert.Equal(exitCode, ExitCodes.Of(failure.Failure));
        Assert.Contains("grains/s/n/5/note", failure.Message);
    }

    // Rule 52
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Only_the_own_copy_of_a_grain_that_was_forgotten_meanwhile_is_cleared(
        bool isUnknown, bool isReplaced)
    {
        var copy = new Snapshot(new ETag(Guid.NewGuid(), 1), new byte[] { 1, 0, 42 });
        var later = new Snapshot(new ETag(Guid.NewGuid(), 2), new byte[] { 1, 0, 7 });
        Func<Change, Outcome>[] copying = isUnknown
            ? [Lose, _ => new Outcome.Refused(RefusalReason.Exists, copy)]
            : [_ => new Outcome.Applied(copy.ETag, copy)];
        Change? clear = null;
        Outcome Clear(Change change)
        {
            clear = change;
            return isReplaced
                ? new Outcome.Refused(RefusalReason.ETagMismatch, later)
                : new Outcome.Applied(later.ETag, later);
        }

        var import = await RunAsync(new Registers([FindNoMarker, .. copying, FindMarker, Clear]), isMoving: true);

        Assert.Equal(copy.ETag, Assert.IsType<Change.CompareAndSwap>(clear).Expected);
        Assert.Equal(1, import.Count(RowResult.Cleared));
    }

    [Fact]
    public async Task A_new_state_that_is_found_after_an_unknown_outcome_is_not_taken_for_the_own_copy()
    {
        var later = new Snapshot(new ETag(Guid.NewGuid(), 2), new byte[] { 1, 0, 7 });
        var registers = new Registers(
            FindNoMarker, Lose, _ => new Outcome.Refused(RefusalReason.Exists, later), FindMarker);

        var import = await RunAsync(registers, isMoving: true);

        Assert.Equal(1, import.Count(RowResult.Same));
    }

    [Fact]
    public async Task A_state_that_was_cleared_in_the_table_after_an_earlier_import_is_cleared()
    {
        var stale = new Snapshot(new ETag(Guid.NewGuid(), 1), new byte[] { 1, 0, 7 });
        Change? last = null;
        var registers = new Registers(
            _ => new Outcome.Applied(stale.ETag, stale),
            _ => new Outcome.Refused(RefusalReason.Exists, stale),
            change => FindMarker(last = change));

        var import = await RunAsync(registers, isCleared: true);

        Assert.Equal(stale.ETag, Assert.IsType<Change.CompareAndSwap>(last).Expected);
        Assert.Equal(1, import.Count(RowResult.Overwritten));
    }

    private static Outcome.Unknown Lose(Change change) =>
        new Outcome.Unknown(new OperationId(Guid.NewGuid()), ETag.Absent, "lost");

    private static Outcome.Applied FindNoMarker(Change change) => new(ETag.Absent, default);

    private static Outcome.Applied FindMarker(Change change)
    {
        var marker = new Snapshot(new ETag(Guid.NewGuid(), 1), new byte[] { 1, 1 });
        return new Outcome.Applied(marker.ETag, marker);
    }

    private static async Task<StateImport> RunAsync(Registers registers, bool isMoving = false, bool isCleared = false)
    {
        var mappings = StateMappings.Parse(["note=n:integer"], anyHash: false);
        var census = new TableCensus(mappings, HasherChoice.Parse([]));
        var import = new StateImport(
            registers, mappings, census, Settings with { IsMoving = isMoving }, (_, _, _) => { });
        await import.RunAsync(Rows(isCleared), CancellationToken.None);
        return import;
    }

    private static async IAsyncEnumerable<StockRow> Rows(bool isCleared)
    {
        await Task.Yield();
        yield return new StockRow("s", "note", StockKey.Of(IdSpan.Create("5")), isCleared ? null : [42]);
    }

    /// <summary>Gives the answers that the test has set, in that order.</summary>
    internal sealed class Registers(params Func<Change, Outcome>[] answers) : IRegisterClient
    {
        private int _next;

        public TimeProvider Time => TimeProvider.System;

        public Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
            Task.FromResult(answers[_next++](operation.Change));

        public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Exception ToException(RegisterKey key, Outcome outcome) => new InvalidOperationException($"{outcome}");
    }
}
