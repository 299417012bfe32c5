using System.Collections.Concurrent;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// Works on the <c>TransactionalStateRecord</c>s of one class of states, for the libraries that do not compile against
/// Orleans' transactions.
/// </summary>
internal abstract class TransactionalClass
{
    private static readonly ConcurrentDictionary<Type, TransactionalClass?> Known = [];

    /// <summary>The application's class.</summary>
    public abstract Type State { get; }

    /// <summary>The class that Orleans passes to the storage.</summary>
    public abstract Type Record { get; }

    /// <summary>Returns the class of the states in a record; null for any other type. It loads no assembly.</summary>
    public static Type? StateOf(Type record) =>
        record is { Namespace: "Orleans.Transactions", Name: "TransactionalStateRecord`1" }
            ? record.GenericTypeArguments.FirstOrDefault()
            : null;

    /// <summary>Returns null for a type that Orleans does not accept as a transactional state.</summary>
    public static TransactionalClass? Of(Type state) => Known.GetOrAdd(state, static state =>
        state is { IsClass: true, IsAbstract: false } && state.GetConstructor(Type.EmptyTypes) is not null
            ? (TransactionalClass)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(state))!
            : null);

    /// <summary>Returns the state that a grain has before its first commit.</summary>
    public abstract object NewState();

    public abstract (object? State, long Number) CommittedOf(object record);

    public abstract TransactionOutline Outline(object record);

    /// <summary>Commits the prepare record with a number, if there is one, and removes all others.</summary>
    public abstract void Settle(object record, long number);

    /// <summary>Returns a record of this class with the transactions of another, which stays unchanged.</summary>
    /// <param name="source">The class of the other record.</param>
    /// <param name="record">The other record.</param>
    /// <param name="convert">Gets the committed and each prepared state, with its sequence number.</param>
    public abstract object ConvertFrom(TransactionalClass source, object record, Func<object, long, object> convert);

    protected abstract object ConvertTo<TTo>(object record, Func<object, long, object> convert)
        where TTo : class, new();

    private sealed class Typed<T> : TransactionalClass
        where T : class, new()
    {
        public override Type State => typeof(T);

        public override Type Record => typeof(TransactionalStateRecord<T>);

        public override object NewState() => new T();

        public override (object? State, long Number) CommittedOf(object record) =>
            (Cast(record).CommittedState, Cast(record).CommittedSequenceId);

        public override TransactionOutline Outline(object record)
        {
            var stored = Cast(record);
            var prepared =
                from one in stored.PendingStates
                where one.SequenceId > stored.CommittedSequenceId && one.TransactionManager.Reference is not null
                select new PreparedState(
                    one.SequenceId,
                    TransactionOutline.IdOf(one.TransactionId),
                    one.TimeStamp,
                    PartyOf(one.TransactionManager));
            var decisions = stored.Metadata.CommitRecords.Select(static one =>
                new CommitDecision($"{one.Key}", [.. one.Value.WriteParticipants.Select(PartyOf)]));
            return new(stored.CommittedSequenceId, stored.Metadata.TimeStamp, [.. prepared], [.. decisions]);
        }

        public override void Settle(object record, long number)
        {
            var stored = Cast(record);
            if (number > stored.CommittedSequenceId)
            {
                stored.CommittedState = stored.PendingStates.Single(one => one.SequenceId == number).State;
                stored.CommittedSequenceId = number;
            }

            stored.PendingStates.Clear();
        }

        public override object ConvertFrom(
            TransactionalClass source, object record, Func<object, long, object> convert) =>
            source.ConvertTo<T>(record, convert);

        protected override object ConvertTo<TTo>(object record, Func<object, long, object> convert)
        {
            var stored = Cast(record);
            return new TransactionalStateRecord<TTo>
            {
                CommittedState = Convert(stored.CommittedState, stored.CommittedSequenceId),
                CommittedSequenceId = stored.CommittedSequenceId,
                Metadata = stored.Metadata,
                PendingStates = stored.PendingStates.ConvertAll(one => new PendingTransactionState<TTo>
                {
                    SequenceId = one.SequenceId,
                    TransactionId = one.TransactionId,
                    TimeStamp = one.TimeStamp,
                    TransactionManager = one.TransactionManager,
                    State = Convert(one.State, one.SequenceId),
                }),
            };

            TTo Convert(T? state, long number) => state is null ? null! : (TTo)convert(state, number);
        }

        private static TransactionalStateRecord<T> Cast(object record) => (TransactionalStateRecord<T>)record;

        private static string? PartyOf(ParticipantId party) =>
            party is { Reference: { } grain, Name: { } name } ? TransactionOutline.PartyOf(grain.GrainId, name) : null;
    }
}
