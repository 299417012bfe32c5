using System.Reflection;

namespace CasPaxos.Orleans.Storage;

/// <summary>Finds out whether the next read of a record gives the state from which it was written. Pure.</summary>
/// <param name="codec">Reads and writes the state.</param>
/// <param name="write">How the record was written.</param>
/// <remarks>
/// A private field without an <c>[Id]</c> may be a cache, which need not return. It counts only if the upgrade has
/// filled it, because its value has then come from the stored state.
/// </remarks>
internal sealed class NextRead<T>(IStateChain codec, StateWrite write)
{
    /// <param name="state">The state.</param>
    /// <param name="record">What was written from it.</param>
    /// <param name="upgraded">The stored record of a former version; null if there is none, or it is not known.</param>
    /// <returns>The first member that would be wrong; null if there is none.</returns>
    public MemberLoss? FindLoss(T state, GrainStateRecord record, GrainStateRecord? upgraded)
    {
        T? copy;
        try
        {
            copy = Read(record);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return PayloadComparison.Explain(state!.GetType(), record.Payload, failure);
        }

        if (StateGraph.FindOtherValue(ReadBackCheck.IsIgnored, state!, copy) is null)
        {
            return null;
        }

        RunGetters(copy);
        return (Find([]) ?? (upgraded is { } old ? Find(ListLostFields(old)) : null)) switch
        {
            null => null,
            FieldInfo field => new MemberLoss(
                LossKind.Changed, MemberLoss.NameOf(field.DeclaringType!), GeneratedMembers.NameOf(field)),
            _ => new MemberLoss(LossKind.Changed, MemberLoss.NameOf(state!.GetType()), ""),
        };

        MemberInfo? Find(HashSet<FieldInfo> filled) => StateGraph.FindOtherValue(
            one => ReadBackCheck.IsIgnored(one) || !(filled.Contains(one) || StateLayout.IsDeclared(one)),
            state!,
            copy);
    }

    private static HashSet<FieldInfo> ListDifferences(T? state, T? copy)
    {
        var found = new HashSet<FieldInfo>();
        while (state is not null
            && StateGraph.FindOtherValue(one => found.Contains(one) || ReadBackCheck.IsIgnored(one), state, copy)
                is FieldInfo field)
        {
            found.Add(field);
        }

        return found;
    }

    /// <summary>Returns what the mere upgrade would lose, without the fields that differ for each new object.</summary>
    private HashSet<FieldInfo> ListLostFields(GrainStateRecord old)
    {
        var (state, twin) = (Read(old), Read(old));
        var unstable = ListDifferences(state, twin);
        var copy = Read(Write(state));
        RunGetters(copy);
        return [.. ListDifferences(state, copy).Except(unstable)];
    }

    /// <summary>The serializer has called the getters of the state, which may fill caches.</summary>
    private void RunGetters(T? copy)
    {
        try
        {
            Write(copy);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // A getter needs a value that the copy lacks. The comparison names it.
        }
    }

    private T? Read(GrainStateRecord record) => codec.Read<T>(record, owner: null);

    private GrainStateRecord Write(T? state) => codec.Write(state, write with { Owner = new() });
}
