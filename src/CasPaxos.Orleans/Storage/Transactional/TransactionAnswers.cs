using System.Net.Sockets;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Reads transactional states for the commands that forget, undo and import, which lack the application's serializer.
/// </summary>
internal sealed class TransactionAnswers(StorageParts storage, List<string> kinds) : ITransactionDecoder
{
    public IReadOnlyList<string> Kinds => kinds;

    /// <summary>Adds jobs only if the storage has transactional states and an unusual serializer.</summary>
    public static void AddTo(ISiloLifecycle lifecycle, string name, StorageParts storage, JobRunner jobs)
    {
        if (storage.Options.GrainStorageSerializer.GetType() is var serializer
            && serializer != typeof(JsonGrainStorageSerializer) && serializer != typeof(OrleansGrainStorageSerializer)
            && storage.Transactional.List().Select(KindOf).Distinct().ToList() is [_, ..] kinds)
        {
            var answers = new TransactionAnswers(storage, kinds);
            Add($"transaction classes of {name}", new(storage.Registers, answers, takesProbes: true));
            Add($"transaction records of {name}", new(storage.Registers, answers, takesProbes: false));
        }

        void Add(string job, TransactionResponder responder) => jobs.Add(
            lifecycle,
            new(job, TransactionQuestions.Interval, stop => RespondAsync(responder, storage.Registers, stop))
            {
                StartsAtOnce = true,
                NextInterval = responder.ChooseInterval,
            });

        string KindOf((GrainType Type, string State) one) =>
            TransactionQuestions.KindOf(storage.Options.KeyPrefix, storage.ServiceId, one.Type, one.State);
    }

    public bool Knows(TransactionQuestion question) => FindCodec(question, question.Subject.Version) is not null;

    public DecodedRecord? Decode(TransactionQuestion question, ReadOnlyMemory<byte> value)
    {
        try
        {
            var record = GrainStateRecord.Parse(new RegisterKey(question.Key), value);
            var codec = FindCodec(question, record.Version);
            if (!record.Cleared && codec is null)
            {
                return null; // Another build may know this version.
            }

            if (record.Cleared || codec?.Read(record) is not { } read)
            {
                return new();
            }

            if (question.SettleAt is not { } number)
            {
                return new(codec.Kind.Outline(read));
            }

            codec.Kind.Settle(read, number);
            return new(Settled: codec.Write(read).Payload.ToArray());
        }
        catch (Exception failure) when (IsTemporary(failure))
        {
            return null; // A serializer may need a service, for example for its keys. The next run tries again.
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return new(HasFailed: true); // A damaged state must not stop its own repair.
        }
    }

    private static bool IsTemporary(Exception? failure) =>
        failure is (IOException and not EndOfStreamException) or SocketException or HttpRequestException
            or TimeoutException or OperationCanceledException
        || (failure is not null && IsTemporary(failure.InnerException));

    private static async Task RespondAsync(
        TransactionResponder responder, IRegisterClient registers, CancellationToken stop)
    {
        // A host that opens at its first use has no client before. An ordinary read opens it.
        if (registers.Find<HostedRegisters>() is { IsOpen: false } hosted)
        {
            var key = new RegisterKey(ReservedKeys.Grains);
            _ = hosted.AnswerOrThrow(key, await hosted.GetAsync(key, stop));
        }

        if (TransactionQuestions.In(registers) is { } record)
        {
            await responder.RespondAsync(record, stop);
        }
    }

    /// <summary>A record keeps its version, so no upgrade runs.</summary>
    private TransactionalCodec? FindCodec(TransactionQuestion question, int version) =>
        GrainStateKey.TryParse(question.Name, out var name)
        && (name.Prefix, name.Service) == (storage.Options.KeyPrefix, storage.ServiceId)
        && storage.Transactional.FindRecord(name.Grain.Type, name.State) is { } type
            ? TransactionalCodec.Of(storage.Codec.Versions.FindClass(type, version), storage.Codec)
            : null;
}
