using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Reads and settles the records of transactional states. It knows JSON and Orleans' binary format, and asks the silos
/// about any other. Safe for concurrent use.
/// </summary>
/// <param name="connect">Runs at the first question. It returns null if the silos cannot be asked.</param>
internal sealed class TransactionReader(Func<TransactionExchange?> connect)
{
    private const int StatesAtOnce = 64;

    private readonly Lazy<TransactionExchange?> _exchange = new(connect);

    /// <summary>For each kind, the first present register that the application's serializer has refused.</summary>
    private readonly ConcurrentDictionary<string, string> _unreadable = [];

    private IReadOnlyList<string>? _kinds;

    public TransactionReader(IRegisterClient registers)
        : this(() => TransactionQuestions.In(registers) is { } record ? new(record, registers.Time) : null)
    {
    }

    /// <summary>Names the states that were taken for ordinary ones, because no running silo can read them.</summary>
    public IEnumerable<string> Unchecked => (_exchange.IsValueCreated ? _exchange.Value?.Unknown ?? [] : [])
        .Select(static subject => subject.Kind).Distinct().Order(StringComparer.Ordinal).Select(static kind =>
            $"The transactional states '{ShellText.Escape(kind)}' are not checked for unfinished transactions, " +
            "because no running silo has their class and serializer. Such a transaction can lose its part in one " +
            "grain. To have them checked, let a silo of the application run.");

    /// <summary>Adds the present states that the serializer fails on. A refusal would prevent their repair.</summary>
    public IEnumerable<string> Warnings =>
        Unchecked.Concat(_unreadable.Values.Order(StringComparer.Ordinal).Select(static key =>
            $"The application's serializer cannot read '{ShellText.Escape(key)}', so states like that one are not " +
            "checked for unfinished transactions. Check the grains of their latest transactions."));

    /// <summary>Returns null for any other value, and for a format that only the silos know.</summary>
    public static TransactionOutline? Read(GrainStateRecord record) =>
        record.Cleared ? null : TransactionWire.Read(record) ?? TransactionJson.Read(record.Payload);

    /// <summary>Returns null for any other state. A silo may read a later value of a present register.</summary>
    /// <exception cref="AdminException">Only a silo can read the state, and they stop answering.</exception>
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
            var isLarge = state.Record?.Length > ValuePiece.BytesMax;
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

    /// <summary>True if only silos can read such states, unless none of the running ones has turned out to.</summary>
    public async Task<bool> IsForSilosAsync(FoundState state, CancellationToken stop) =>
        state.Record is { Cleared: false, IsBinary: false } && await HasOwnSerializerAsync(state, stop)
        && !_exchange.Value!.Unknown.Contains(SubjectOf(state));

    /// <summary>True if a silo has said that this is a transactional state with an unusual serializer.</summary>
    public async Task<bool> HasOwnSerializerAsync(FoundState state, CancellationToken stop) =>
        _exchange.Value is { } exchange && (_kinds ??= await exchange.ReadKindsAsync(stop)) is [_, ..] kinds
        && kinds.Contains(SubjectOf(state).Kind);

    /// <summary>
    /// Returns the record without prepare records, and with the state of a sequence number as the committed one. Null
    /// if that cannot be done without a doubt.
    /// </summary>
    public async Task<GrainStateRecord?> SettleAsync(FoundState state, long number, CancellationToken stop)
    {
        var record = state.Record!.Value;
        if (Read(record) is null)
        {
            return (await AskAsync(state, number, stop))?.Settled is { } first
                ? record with { Payload = await FetchAsync(state, first, stop) }
                : null;
        }

        var settled = TransactionWire.Read(record) is not null ? TransactionWire.Settle(record, number)
            : TransactionJson.Settle(record.Payload, number) is { } json ? record with { Payload = json }
            : null;
        return settled is { } result && Read(result) is { Prepared: [] } outline && outline.Committed == number
            ? result
            : null;
    }

    private static TransactionSubject SubjectOf(FoundState state) => new(
        TransactionQuestions.KindOf(state.Name.Prefix, state.Name.Service, state.Name.Grain.Type, state.Name.State),
        $"{state.Name.Grain.Type}",
        state.Record!.Value.Version);

    private static TransactionQuestion QuestionAbout(FoundState state) =>
        new(SubjectOf(state), state.Key, state.Record!.Value.FullName ?? state.Key);

    private async Task<TransactionQuestion?> AskAsync(FoundState state, long? settleAt, CancellationToken stop)
    {
        if (!await IsForSilosAsync(state, stop))
        {
            return null;
        }

        var question = QuestionAbout(state) with { SettleAt = settleAt };
        if (state.IsPresent && settleAt is null)
        {
            var present = await _exchange.Value!.AskAsync(question, stop);
            if (present is { HasFailed: true })
            {
                _unreadable.TryAdd(question.Subject.Kind, state.Key);
            }

            return present;
        }

        TransactionQuestion? answer = null;
        foreach (var piece in ValuePiece.Split(state.Record!.Value.Encode()))
        {
            answer = await _exchange.Value!.AskAsync(question with { Value = piece }, stop);
        }

        return answer;
    }

    private async Task<byte[]> FetchAsync(FoundState state, ValuePiece first, CancellationToken stop)
    {
        List<ValuePiece> pieces = [first];
        while (!pieces[^1].IsLast())
        {
            var question = QuestionAbout(state) with { Wanted = pieces[^1].NameNext() };
            pieces.Add((await _exchange.Value!.AskAsync(question, stop))!.Settled!);
        }

        return ValuePieces.Join(pieces);
    }
}
