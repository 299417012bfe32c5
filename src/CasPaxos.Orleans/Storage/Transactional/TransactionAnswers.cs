using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Reads transactional states for the commands that forget, undo and import, which lack the application's serializer.
/// </summary>
internal sealed class TransactionAnswers(StorageParts storage, List<string> kinds)
{
    /// <summary>A command asks many questions in a row.</summary>
    private static readonly TimeSpan Attention = TimeSpan.FromSeconds(5);

    /// <summary>Of large records on their way here or back. Their questions are answered one after the other.</summary>
    private readonly ValuePieces _pieces = new();

    /// <summary>When this silo has first seen each question. A killed command leaves its questions behind.</summary>
    private Dictionary<Guid, long> _seen = [];

    private long? _lastAsked;

    private TimeProvider Time => storage.Registers.Time;

    /// <summary>Adds a job only if the storage has transactional states and an unusual serializer.</summary>
    public static void AddTo(ISiloLifecycle lifecycle, string name, StorageParts storage, JobRunner jobs)
    {
        if (storage.Options.GrainStorageSerializer.GetType() is var serializer
            && serializer != typeof(JsonGrainStorageSerializer) && serializer != typeof(OrleansGrainStorageSerializer)
            && storage.Transactional.List().Select(KindOf).Distinct().ToList() is [_, ..] kinds)
        {
            var answers = new TransactionAnswers(storage, kinds);
            jobs.Add(lifecycle, new($"transaction records of {name}", TransactionQuestions.Interval, answers.RunAsync)
            {
                StartsAtOnce = true,
                NextInterval = answers.ChooseInterval,
            });
        }

        string KindOf((GrainType Type, string State) one) =>
            TransactionQuestions.KindOf(storage.Options.KeyPrefix, storage.ServiceId, one.Type, one.State);
    }

    private TimeSpan ChooseInterval() => _lastAsked is { } asked && Time.GetElapsedTime(asked) < Attention
        ? TransactionQuestions.Pause
        : TransactionQuestions.Interval;

    private async Task RunAsync(CancellationToken stop)
    {
        // A host that opens at its first use has no client before. An ordinary read opens it.
        if (storage.Registers.Find<HostedRegisters>() is { IsOpen: false } hosted)
        {
            await ReadAsync(hosted, new RegisterKey(ReservedKeys.Grains), stop);
        }

        if (TransactionQuestions.In(storage.Registers) is not { } record)
        {
            return;
        }

        var (found, now) = ((await record.ReadAsync(stop)).Value ?? new([], []), Time.GetTimestamp());
        _seen = found.Questions.DistinctBy(static one => one.Id)
            .ToDictionary(static one => one.Id, one => _seen.GetValueOrDefault(one.Id, now));
        _lastAsked = found.Questions.Any(static one => !one.IsAnswered) ? now : _lastAsked;
        if (_lastAsked is { } asked && Time.GetElapsedTime(asked) > TransactionQuestions.Patience)
        {
            _pieces.Clear();
        }

        var answers = (await Task.WhenAll(
            found.Questions.Where(static one => !one.IsAnswered).Select(one => AnswerAsync(one, stop))))
            .OfType<TransactionQuestion>().ToLookup(static one => one.Id);
        if (answers.Count > 0 || found.Questions.Any(IsAbandoned) || kinds.Except(found.Kinds).Any())
        {
            await record.UpdateAsync(
                latest => new(
                    [.. (latest?.Kinds ?? []).Union(kinds)],
                    [.. from one in latest?.Questions ?? []
                        where !IsAbandoned(one)
                        select one.IsAnswered ? one : answers[one.Id].FirstOrDefault(one)]),
                stop);
        }
    }

    private bool IsAbandoned(TransactionQuestion question) =>
        _seen.TryGetValue(question.Id, out var seen) && Time.GetElapsedTime(seen) > 3 * TransactionQuestions.Patience;

    private static async Task<Snapshot> ReadAsync(IRegisterClient registers, RegisterKey key, CancellationToken stop) =>
        await registers.GetAsync(key, stop) is var outcome && outcome is Outcome.Applied read
            ? read.Current
            : throw registers.ToException(key, outcome);

    /// <returns>Null if this silo has nothing to add to the question.</returns>
    private async Task<TransactionQuestion?> AnswerAsync(TransactionQuestion question, CancellationToken stop)
    {
        if (!GrainStateKey.TryParse(question.Name, out var name)
            || (name.Prefix, name.Service) != (storage.Options.KeyPrefix, storage.ServiceId)
            || storage.Transactional.FindRecord(name.Grain.Type, name.State) is not { } type
            || FindCodec(type, question.Subject.Version) is null)
        {
            return null;
        }

        var (key, registers) = (new RegisterKey(question.Key), storage.Registers);
        var answer = question with { Value = null, IsAnswered = true };
        if (question.Wanted is { } wanted)
        {
            return _pieces.Find(wanted) is { } found ? answer with { Settled = found } : null;
        }

        // Silence would tell the command that no silo knows the class, and it would go on without the answer.
        var delayed = question.IsDelayed ? null : question with { IsDelayed = true };
        if (question.Value is { } piece)
        {
            return !_pieces.TryAdd(piece, out var whole) ? null
                : whole is null ? answer
                : Read(answer, type, whole) ?? delayed;
        }

        var present = await ReadAsync(registers, key, stop);
        return Read(answer, type, await StoredGrains.ReadWholeAsync(registers, key, present, stop)) ?? delayed;
    }

    /// <summary>A record keeps its version, so no upgrade runs.</summary>
    private TransactionalCodec? FindCodec(Type type, int version) =>
        TransactionalCodec.Of(storage.Codec.Versions.FindClass(type, version), storage.Codec);

    /// <summary>Adds the result to an answer. Returns null if this silo cannot do so, or not now.</summary>
    private TransactionQuestion? Read(TransactionQuestion answer, Type type, ReadOnlyMemory<byte> value)
    {
        try
        {
            var record = GrainStateRecord.Parse(new RegisterKey(answer.Key), value);
            var codec = FindCodec(type, record.Version);
            if (!record.Cleared && codec is null)
            {
                return null; // Another build may know this version.
            }

            if (record.Cleared || codec?.Read(record) is not { } read)
            {
                return answer;
            }

            if (answer.SettleAt is not { } number)
            {
                return answer with { Outline = codec.Kind.Outline(read) };
            }

            codec.Kind.Settle(read, number);
            return answer with { Settled = _pieces.Offer(codec.Write(read).Payload.ToArray()) };
        }
        catch (Exception failure)
            when (failure is IOException or TimeoutException or HttpRequestException or OperationCanceledException)
        {
            return null; // A serializer may need a service, for example for its keys. The next run tries again.
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return answer; // No activation can read it either, so no transaction can learn anything from it.
        }
    }
}
