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
                        select answers[one.Id].FirstOrDefault(one)]),
                stop);
        }
    }

    private bool IsAbandoned(TransactionQuestion question) =>
        _seen.TryGetValue(question.Id, out var seen) && Time.GetElapsedTime(seen) > 3 * TransactionQuestions.Patience;

    private static async Task<Snapshot> ReadAsync(IRegisterClient registers, RegisterKey key, CancellationToken stop) =>
        await registers.GetAsync(key, stop) is var outcome && outcome is Outcome.Applied read
            ? read.Current
            : throw registers.ToException(key, outcome);

    /// <returns>Null if this silo cannot answer, or not now.</returns>
    private async Task<TransactionQuestion?> AnswerAsync(TransactionQuestion question, CancellationToken stop)
    {
        if (!GrainStateKey.TryParse(question.Name, out var name)
            || (name.Prefix, name.Service) != (storage.Options.KeyPrefix, storage.ServiceId)
            || storage.Transactional.FindRecord(name.Grain.Type, name.State) is not { } type)
        {
            return null;
        }

        var (key, registers) = (new RegisterKey(question.Key), storage.Registers);
        var value = question.Value is { } sent
            ? sent
            : await StoredGrains.ReadWholeAsync(registers, key, await ReadAsync(registers, key, stop), stop);
        var answer = question with { Value = null, IsAnswered = true };
        try
        {
            // The record keeps its version, so no upgrade runs.
            var record = GrainStateRecord.Parse(key, value);
            var codec = TransactionalCodec.Of(storage.Codec.Versions.FindClass(type, record.Version), storage.Codec);
            if (!record.Cleared && codec is null)
            {
                return null; // Another build may know this version.
            }

            if (record.Cleared || codec?.Read(record) is not { } read)
            {
                return answer;
            }

            if (question.SettleAt is not { } number)
            {
                return answer with { Outline = codec.Kind.Outline(read) };
            }

            codec.Kind.Settle(read, number);
            return answer with { Settled = codec.Write(read).Payload.ToArray() };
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
