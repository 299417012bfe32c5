using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>What a serializer has made of a record.</summary>
/// <param name="Outline">The transactions in it, if the question is for these.</param>
/// <param name="Settled">The new payload, if the question is for that.</param>
/// <param name="HasFailed">True if the serializer has refused the record.</param>
internal sealed record DecodedRecord(
    TransactionOutline? Outline = null, byte[]? Settled = null, bool HasFailed = false);

/// <summary>The classes and the serializer of one silo.</summary>
internal interface ITransactionDecoder
{
    /// <inheritdoc cref="TransactionQuestions.Kinds"/>
    IReadOnlyList<string> Kinds { get; }

    bool Knows(TransactionQuestion question);

    /// <summary>Returns null if this silo cannot read the value, or not now.</summary>
    DecodedRecord? Decode(TransactionQuestion question, ReadOnlyMemory<byte> value);
}

/// <summary>A silo's side of a <see cref="TransactionExchange"/> (rule U3). One round runs at a time.</summary>
/// <param name="registers">Where it reads present states.</param>
/// <param name="decoder">The silo's classes and serializer.</param>
/// <param name="takesProbes">
/// A silo runs one responder for probes, and one for all other questions. A probe must not wait for a slow read or a
/// serializer that hangs, because a command goes on without its answer.
/// </param>
internal sealed class TransactionResponder(IRegisterClient registers, ITransactionDecoder decoder, bool takesProbes)
{
    /// <summary>A command asks many questions in a row.</summary>
    private static readonly TimeSpan Attention = TimeSpan.FromSeconds(5);

    /// <summary>Of large records on their way here or back. Their questions are answered one after the other.</summary>
    private readonly ValuePieces _pieces = new();

    /// <summary>When this silo has first seen each question. A killed command leaves its questions behind.</summary>
    private Dictionary<Guid, long> _seen = [];

    private long? _lastAsked;

    private TimeProvider Time => registers.Time;

    /// <summary>Returns the pause before the next round.</summary>
    public TimeSpan ChooseInterval() => _lastAsked is { } asked && Time.GetElapsedTime(asked) < Attention
        ? TransactionQuestions.Pause
        : TransactionQuestions.Interval;

    /// <summary>Runs one round. If a question fails, this throws, but only after the others are answered.</summary>
    public async Task RespondAsync(SystemRecord<TransactionQuestions> record, CancellationToken stop)
    {
        var (found, now) = ((await record.ReadAsync(stop)).Value ?? new([], []), Time.GetTimestamp());
        _seen = found.Questions.DistinctBy(static one => one.Id)
            .ToDictionary(static one => one.Id, one => _seen.GetValueOrDefault(one.Id, now));
        _lastAsked = found.Questions.Any(one => !one.IsAnswered && (one.IsProbe || !takesProbes))
            ? now
            : _lastAsked;
        if (_lastAsked is { } asked && Time.GetElapsedTime(asked) > TransactionQuestions.Patience)
        {
            _pieces.Clear();
        }

        var work = found.Questions.Where(one => !one.IsAnswered && one.IsProbe == takesProbes && decoder.Knows(one))
            .Select(one => AnswerAsync(one, stop)).ToList();
        try
        {
            await Task.WhenAll(work);
        }
        finally
        {
            var answers = work.Where(static one => one.IsCompletedSuccessfully).Select(static one => one.Result)
                .OfType<TransactionQuestion>().ToLookup(static one => one.Id);
            if (answers.Count > 0 || found.Questions.Any(IsAbandoned) || decoder.Kinds.Except(found.Kinds).Any())
            {
                await record.UpdateAsync(latest => Merge(latest ?? new([], []), answers), stop);
            }
        }
    }

    private TransactionQuestions Merge(TransactionQuestions latest, ILookup<Guid, TransactionQuestion> answers) => new(
        [.. latest.Kinds.Union(decoder.Kinds)],
        [.. from one in latest.Questions
            where !IsAbandoned(one)
            select one.IsAnswered ? one : answers[one.Id].FirstOrDefault(one)]);

    private bool IsAbandoned(TransactionQuestion question) =>
        _seen.TryGetValue(question.Id, out var seen) && Time.GetElapsedTime(seen) > 3 * TransactionQuestions.Patience;

    /// <returns>Null if this silo has nothing to add to the question.</returns>
    private async Task<TransactionQuestion?> AnswerAsync(TransactionQuestion question, CancellationToken stop)
    {
        var answer = question with { Value = null, IsAnswered = true };
        if (question.IsProbe)
        {
            return answer;
        }

        if (question.Wanted is { } wanted)
        {
            return _pieces.Find(wanted) is { } found ? answer with { Settled = found } : null;
        }

        if (question.Value is { } piece)
        {
            return !_pieces.TryAdd(piece, out var whole) ? null : whole is null ? answer : Decode(answer, whole);
        }

        var key = new RegisterKey(question.Key);
        var (present, _) = registers.AnswerOrThrow(key, await registers.GetAsync(key, stop));
        return present.Exists
            ? Decode(answer, await StoredGrains.ReadWholeAsync(registers, key, present, stop))
            : answer;
    }

    private TransactionQuestion? Decode(TransactionQuestion answer, ReadOnlyMemory<byte> value) =>
        decoder.Decode(answer, value) is not { } decoded ? null : answer with
        {
            Outline = decoded.Outline,
            Settled = decoded.Settled is { } settled ? _pieces.Offer(settled) : null,
            HasFailed = decoded.HasFailed,
        };
}
