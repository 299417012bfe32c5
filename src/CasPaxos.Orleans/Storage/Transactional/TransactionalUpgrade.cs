using CasPaxos.Orleans.Guarding;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Applies an upgrade, or its downgrade, to the committed and all prepared states in the record of a transactional
/// state. One record has one version, so a transaction that was prepared by one build is finished by another.
/// </summary>
internal sealed class TransactionalUpgrade<TOldRecord>(
    StateUpgrade step, TransactionalClass old, TransactionalClass next)
    : StateUpgrade(old.Record, next.Record, step.HasDowngrade)
{
    public override object Upgrade(object state) => Convert(state, old, next, step.Upgrade);

    public override object Downgrade(object state) => Convert(state, next, old, step.Downgrade);

    public override object? Read(IStateChain chain, GrainStateRecord record, object? owner) =>
        chain.Read<TOldRecord>(record, owner) is { } stored ? Upgrade(stored) : null;

    public override GrainStateRecord Write(IStateChain chain, object? state, StateWrite write)
    {
        // A downgrade writes for the former build, so it needs no evidence that this one uses the stored name.
        var record = chain.Write(state is null ? default : (TOldRecord)Downgrade(state), write);
        return StateClass.Of(old.State) is { Renaming: { } renaming } former && former.Version == record.Version
            && !record.IsBinary
            ? record with { Payload = renaming.ToStored(record.Payload) }
            : record;
    }

    /// <summary>An application's functions expect stored states, and never see one of a new grain elsewhere.</summary>
    private static object Convert(
        object record, TransactionalClass from, TransactionalClass to, Func<object, object> convert) =>
        to.ConvertFrom(from, record, (state, number) =>
            TransactionalCodec.IsPlaceholder(from, state, number) ? to.NewState() : convert(state));
}
