namespace CasPaxos.Orleans.Storage;

/// <summary>A stored member that this build does not have, in the form of its serializer.</summary>
internal abstract record UnknownMember(MemberProblem Loss)
{
    public abstract bool IsEmpty { get; }

    /// <summary>The same for equal values.</summary>
    public abstract UInt128 Hash { get; }
}

/// <summary>A member of a <see cref="PayloadNode"/> that this build has.</summary>
internal readonly record struct NodeMember(
    (int Group, long Id) Slot, string Name, Type? Type, PayloadNode Value, bool IsEmpty);

/// <summary>A value in a payload of any serializer. A value that occurs twice has one node.</summary>
/// <param name="position">Tells it from the other values of its payload.</param>
internal sealed class PayloadNode(int position)
{
    public int Position => position;

    /// <summary>The object or text that was read or written here, if it is known.</summary>
    public object? Instance { get; init; }

    /// <summary>Null for a value without members or entries.</summary>
    public Type? Type { get; set; }

    /// <summary>Stands for such a value.</summary>
    public UInt128 Hash { get; set; }

    public bool IsCollection { get; set; }

    /// <summary>True if keys and values alternate in the entries.</summary>
    public bool HasKeys { get; set; }

    public List<PayloadNode> Entries => field ??= [];

    public List<NodeMember> Members => field ??= [];

    /// <summary>What a payload that was read has here, and this build lacks.</summary>
    public UnknownMember[] Unknown { get; set; } = [];
}
