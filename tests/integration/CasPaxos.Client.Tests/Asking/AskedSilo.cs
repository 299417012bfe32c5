using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client.Tests.Asking;

/// <summary>A simulated silo with a serializer that no command knows. Its results depend on every byte.</summary>
internal sealed class AskedSilo(Process process, Process states, bool isNew) : ITransactionDecoder
{
    /// <summary>Only the new build has the class of this type argument, and version 2.</summary>
    public const string NewType = "account`1[[new]]", OldType = "account`1[[old]]";

    public static string Kind { get; } =
        TransactionQuestions.KindOf("grains", "bank", GrainType.Create(OldType), "book");

    public IReadOnlyList<string> Kinds => [Kind];

    public Process Process => process;

    /// <summary>Its serializer lacks a service, for example for its keys.</summary>
    public bool LacksKeys { get; set; }

    /// <summary>Its serializer throws something that does not look temporary.</summary>
    public bool Refuses { get; set; }

    public static SystemRecord<TransactionQuestions> RecordIn(Process process) =>
        process.OpenRecord<TransactionQuestions>("transactions");

    public static long NumberOf(ReadOnlyMemory<byte> payload) =>
        Convert.ToInt64(ValuePiece.DigestOf(payload.ToArray())[..12], fromBase: 16);

    public static byte[] Settle(ReadOnlyMemory<byte> payload, long number) => [(byte)number, .. payload.Span];

    public bool Knows(string key, int version) =>
        isNew || (version == 1 && !key.Contains("new", StringComparison.Ordinal));

    public bool Knows(TransactionQuestion question) => Knows(question.Name, question.Subject.Version);

    public DecodedRecord? Decode(TransactionQuestion question, ReadOnlyMemory<byte> value)
    {
        var record = GrainStateRecord.Parse(new(question.Key), value);
        return LacksKeys ? null
            : Refuses || !Knows(question) || record.Payload.IsEmpty ? new(HasFailed: true)
            : question.SettleAt is { } number ? new(Settled: Settle(record.Payload, number))
            : new(new(NumberOf(record.Payload), Time: null, [], []));
    }

    public async Task RunAsync(bool takesProbes, Action<Exception> report)
    {
        var (responder, record) = (new TransactionResponder(states, this, takesProbes), RecordIn(process));
        while (true)
        {
            try
            {
                await responder.RespondAsync(record, default);
            }
            catch (Exception failure) when (failure is TimeoutException or InvalidDataException)
            {
                // A silo logs the failure of a job, and runs it again.
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                report(failure);
            }

            await Task.Delay(responder.ChooseInterval(), process.Time);
            await process.PauseAsync(secondsMax: 0.3);
        }
    }
}
