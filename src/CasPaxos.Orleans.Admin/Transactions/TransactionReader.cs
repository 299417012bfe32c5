using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Direct.Transactions;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Reads and settles the records of transactional states. It knows JSON and Orleans' binary format, and asks the silos
/// about any other. Safe for concurrent use.
/// </summary>
#pragma warning disable CA1001 // Nobody asks the semaphore for a wait handle, so it needs no disposal.
internal sealed class TransactionReader(IRegisterClient registers)
#pragma warning restore CA1001
{
    /// <summary>Limits one exchange with the silos, which must fit into a register as base64.</summary>
    public const int AskedBytesMax = 384 * 1024;

    /// <summary>Room for the names in a question, and for its answer.</summary>
    private const int QuestionBytes = 4 * 1024;

    private const int StatesAtOnce = 64;

    private readonly ConcurrentQueue<TransactionQuestion> _waiting = [];
    private readonly Dictionary<Guid, TransactionQuestion> _answers = [];
    private readonly SemaphoreSlim _turn = new(1);
    private IReadOnlyList<string>? _kinds;
    private bool _isUnanswered;

    private SystemRecord<TransactionQuestions>? Record => field ??= TransactionQuestions.In(registers);

    /// <summary>Returns null for any other value, and for a format that only the silos know.</summary>
    public static TransactionOutline? Read(GrainStateRecord record) =>
        record.Cleared ? null : TransactionWire.Read(record) ?? TransactionJson.Read(record.Payload);

    /// <summary>Returns null for any other state. A silo may read a later value of a present register.</summary>
    /// <exception cref="AdminException">Only a silo can read the state, and none answers.</exception>
    public async Task<TransactionOutline?> ReadAsync(FoundState state, CancellationToken stop) =>
        state.Record is not { Cleared: false } record ? null
        : Read(record) ?? (await AskAsync(state, settleAt: null, stop))?.Outline;

    /// <summary>Does the same for many states, in their order. One exchange with the silos serves several.</summary>
    public async IAsyncEnumerable<(FoundState State, TransactionOutline? Outline)> ReadAllAsync(
        IAsyncEnumerable<FoundState> states, [EnumeratorCancellation] CancellationToken stop)
    {
        var reads = new Queue<(FoundState State, Task<TransactionOutline?> Outline)>();
        await foreach (var state in states.WithCancellation(stop))
        {
            reads.Enqueue((state, ReadAsync(state, stop)));
            var isLarge = state.Record?.Length > AskedBytesMax;
            while (reads.TryPeek(out var first) && (first.Outline.IsCompleted || isLarge || reads.Count > StatesAtOnce))
            {
                yield return (reads.Dequeue().State, await first.Outline);
            }
        }

        foreach (var (state, outline) in reads)
        {
            yield return (state, await outline);
        }
    }

    /// <summary>Asks about the whole value of a present register.</summary>
    public async Task<bool> HasCommitRecordsAsync(
        RegisterKey key, ReadOnlyMemory<byte> whole, CancellationToken stop) =>
        await ReadAsync(FoundState.Of(new() { Key = key.Text }, whole) with { IsPresent = true }, stop)
            is { Decisions: [_, ..] };

    /// <summary>True if a silo has declared that only silos can read such states.</summary>
    public async Task<bool> NeedsSiloAsync(FoundState state, CancellationToken stop) =>
        state is { Record: { Cleared: false, IsBinary: false }, Name: var name }
        && (_kinds ??= await ReadKindsAsync(stop)) is [_, ..] kinds
        && kinds.Contains(TransactionQuestions.KindOf(name.Prefix, name.Service, name.Grain.Type, name.State));

    /// <summary>
    /// Returns the record without prepare records, and with the state of a sequence number as the committed one. Null
    /// if that cannot be done without a doubt.
    /// </summary>
    public async Task<GrainStateRecord?> SettleAsync(FoundState state, long number, CancellationToken stop)
    {
        var record = state.Record!.Value;
        if (Read(record) is null)
        {
            return (await AskAsync(state, number, stop))?.Settled is { } payload
                ? record with { Payload = payload }
                : null;
        }

        var settled = TransactionWire.Read(record) is not null ? TransactionWire.Settle(record, number)
            : TransactionJson.Settle(record.Payload, number) is { } json ? record with { Payload = json }
            : null;
        return settled is { } result && Read(result) is { Prepared: [] } outline && outline.Committed == number
            ? result
            : null;
    }

    private async Task<IReadOnlyList<string>> ReadKindsAsync(CancellationToken stop) =>
        (Record is null ? null : (await Record.ReadAsync(stop)).Value)?.Kinds ?? [];

    private async Task<TransactionQuestion?> AskAsync(FoundState state, long? settleAt, CancellationToken stop)
    {
        var (record, sendsValue) = (state.Record!.Value, !state.IsPresent || settleAt is not null);
        if (!await NeedsSiloAsync(state, stop) || (sendsValue && record.Length > AskedBytesMax))
        {
            return null;
        }

        var question = new TransactionQuestion(
            Guid.NewGuid(), state.Key, record.FullName ?? state.Key, sendsValue ? record.Encode() : null, settleAt);
        _waiting.Enqueue(question);
        await _turn.WaitAsync(stop);
        try
        {
            TransactionQuestion? answer;
            while (!_answers.Remove(question.Id, out answer))
            {
                await (_isUnanswered || _waiting.IsEmpty ? throw Silence(question) : ExchangeAsync(stop));
            }

            return answer;
        }
        finally
        {
            _turn.Release();
        }
    }

    private static AdminException Silence(TransactionQuestion question) => new(
        AdminFailure.Unavailable,
        $"'{ShellText.Escape(question.Key)}' is a transactional state that only the application's serializer can " +
        $"read, and no silo has done that within {TransactionQuestions.Patience.TotalSeconds:0} s. Start a silo " +
        "that has the grain's class, and try again.");

    private async Task ExchangeAsync(CancellationToken stop)
    {
        var (sent, began) = (new List<TransactionQuestion>(), registers.Time.GetTimestamp());
        for (var room = AskedBytesMax + QuestionBytes;
            _waiting.TryPeek(out var next) && (room -= QuestionBytes + (next.Value?.Length ?? 0)) >= 0;
            _waiting.TryDequeue(out _))
        {
            sent.Add(next);
        }

        var ids = sent.Select(static one => one.Id).ToHashSet();
        await Record!.UpdateAsync(found => new(found?.Kinds ?? [], [.. found?.Questions ?? [], .. sent]), stop);
        List<TransactionQuestion> answered = [];
        while (answered.Count < sent.Count && registers.Time.GetElapsedTime(began) < TransactionQuestions.Patience)
        {
            await Task.Delay(TransactionQuestions.Pause, registers.Time, stop);
            var questions = (await Record.ReadAsync(stop)).Value?.Questions ?? [];
            answered = [.. questions.Where(one => one.IsAnswered && ids.Contains(one.Id))];
        }

        _isUnanswered = answered.Count < sent.Count;
        answered.ForEach(answer => _answers[answer.Id] = answer);
        await Record.UpdateAsync(
            found => found is null ? null
                : found with { Questions = [.. found.Questions.Where(one => !ids.Contains(one.Id))] },
            stop);
    }
}
