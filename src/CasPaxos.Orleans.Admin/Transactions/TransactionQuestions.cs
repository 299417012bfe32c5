using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>The states that a silo can read either all or not at all.</summary>
/// <param name="Kind">See <see cref="TransactionQuestions.KindOf"/>.</param>
/// <param name="GrainType">With its type arguments, since a silo may lack the class of one.</param>
/// <param name="Version">The stored version.</param>
internal sealed record TransactionSubject(string Kind, string GrainType, int Version);

/// <summary>Asks any silo to read a transactional state with the application's own serializer.</summary>
/// <param name="Subject">What the silo must know.</param>
/// <param name="Key">The register.</param>
/// <param name="Name">The full name of the state.</param>
internal sealed record TransactionQuestion(TransactionSubject Subject, string Key, string Name)
{
    /// <summary>Random.</summary>
    public Guid Id { get; init; }

    /// <summary>
    /// A piece of the encoded record; null if the silo reads the register. The answer removes it. Only the answer to
    /// the last piece has a result.
    /// </summary>
    public ValuePiece? Value { get; init; }

    /// <summary>Asks for a record that has committed this sequence number; null for none.</summary>
    public long? SettleAt { get; init; }

    /// <summary>Asks only for a further piece of a settled record.</summary>
    public ValuePiece? Wanted { get; init; }

    /// <summary>Asks only whether a silo knows the subject. One that does not know it stays silent.</summary>
    public bool IsProbe { get; init; }

    public bool IsAnswered { get; init; }

    /// <summary>True if the silo's serializer has refused the record.</summary>
    public bool HasFailed { get; init; }

    /// <summary>Null if the silo cannot read the record.</summary>
    public TransactionOutline? Outline { get; init; }

    /// <summary>The first or the wanted piece of the settled record's payload.</summary>
    public ValuePiece? Settled { get; init; }
}

/// <summary>How commands learn what only silos can read.</summary>
/// <param name="Kinds">The transactional states that have such a serializer; see <see cref="KindOf"/>.</param>
/// <param name="Questions">Those whose answers nobody has taken yet.</param>
internal sealed record TransactionQuestions(IReadOnlyList<string> Kinds, IReadOnlyList<TransactionQuestion> Questions)
{
    /// <summary>How often a silo reads them, unless it has just seen a question.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>How often both sides read them during an exchange.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    /// <summary>How long a command waits for an answer.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    /// <summary>Returns null for a client that cannot reach the cluster's own records.</summary>
    public static SystemRecord<TransactionQuestions>? In(IRegisterClient registers) =>
        Direct.HostedRegisters.ClientOf(registers) is { } client ? new(client, "transactions") : null;

    /// <summary>Names one state of all grains of a type, whatever its type arguments.</summary>
    public static string KindOf(string prefix, string service, GrainType type, string state) =>
        $"{GrainStateKey.PrefixOf(prefix, service)}{GrainStateKey.Escape(ScannedState.NameOf($"{type}"))}/" +
        GrainStateKey.Escape(state);
}
