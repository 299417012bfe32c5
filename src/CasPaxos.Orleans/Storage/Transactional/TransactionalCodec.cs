using CasPaxos.Orleans.Guarding;

namespace CasPaxos.Orleans.Storage;

/// <summary>Reads and writes the records of one class of transactional states, outside of their grains.</summary>
internal abstract class TransactionalCodec(TransactionalClass kind)
{
    public TransactionalClass Kind => kind;

    /// <summary>Returns null unless the type is a <c>TransactionalStateRecord</c>.</summary>
    public static TransactionalCodec? Of(Type? record, StateCodec codec) =>
        record is not null && TransactionalClass.StateOf(record) is { } state
            ? (TransactionalCodec)Activator.CreateInstance(
                typeof(Typed<>).MakeGenericType(record), TransactionalClass.Of(state), codec)!
            : null;

    /// <summary>True for the state with which Orleans fills a record until its first commit.</summary>
    public static bool IsPlaceholder(TransactionalClass kind, object state, long number) =>
        number == 0 && StateGraph.FindDifference(kind.NewState(), state) is null;

    /// <summary>Returns the committed state after its upgrades; null if no transaction has committed one.</summary>
    public object? ReadCommitted(GrainStateRecord record) =>
        Read(record) is { } read && kind.CommittedOf(read) is ({ } state, var number)
        && !IsPlaceholder(kind, state, number)
            ? state
            : null;

    public abstract object? Read(GrainStateRecord record);

    /// <summary>Uses the storage's own serializer, and the version of this class.</summary>
    public abstract GrainStateRecord Write(object record);

    private sealed class Typed<TRecord>(TransactionalClass kind, StateCodec codec) : TransactionalCodec(kind)
    {
        public override object? Read(GrainStateRecord record) => codec.Read<TRecord>(record, owner: null);

        public override GrainStateRecord Write(object record) => codec.Write(
            (TRecord)record, new StateWrite(new(), StateClass.Of<TRecord>().Version, IsBinary: false));
    }
}
