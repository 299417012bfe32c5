using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Orleans.Direct.Transactions;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Asks any silo to read a transactional state with the application's own serializer.</summary>
/// <param name="Id">Random.</param>
/// <param name="Key">The register.</param>
/// <param name="Name">The full name of the state.</param>
/// <param name="Value">The encoded record; null if the silo reads the register. The answer removes it.</param>
/// <param name="SettleAt">Asks for a record that has committed this sequence number; null for none.</param>
internal sealed record TransactionQuestion(Guid Id, string Key, string Name, byte[]? Value, long? SettleAt)
{
    public bool IsAnswered { get; init; }

    /// <summary>Null if the silo cannot read the record.</summary>
    public TransactionOutline? Outline { get; init; }

    /// <summary>The payload of the settled record.</summary>
    public byte[]? Settled { get; init; }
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
        (registers.Find<Direct.HostedRegisters>()?.Client ?? registers.Find<RegisterClient>()) is { } client
            ? new(client, "transactions")
            : null;

    /// <summary>Names one state of all grains of a type, whatever its type arguments.</summary>
    public static string KindOf(string prefix, string service, GrainType type, string state) =>
        $"{GrainStateKey.PrefixOf(prefix, service)}{GrainStateKey.Escape(ScannedState.NameOf($"{type}"))}/" +
        GrainStateKey.Escape(state);
}
