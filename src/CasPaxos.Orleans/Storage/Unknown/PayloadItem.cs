namespace CasPaxos.Orleans.Storage;

/// <summary>Stands for a value, without the members that this build does not have.</summary>
/// <param name="Value">The same for equal values.</param>
/// <param name="Exact">The same only if the texts and objects that were read are the same instances too.</param>
/// <param name="Origin">Numbers the instance that a read has created; 0 for any other content.</param>
internal readonly record struct Fingerprint(UInt128 Value, UInt128 Exact, int Origin = 0);

/// <summary>A member of a <see cref="PayloadItem"/>.</summary>
internal sealed record PayloadMember((int Group, long Id) Slot, Type? Type, Fingerprint Print, bool IsEmpty)
{
    /// <summary>Unrelated items often agree in such a member.</summary>
    public bool HasFewValues => Type is { } type
        && (Nullable.GetUnderlyingType(type) ?? type) is var plain && (plain.IsEnum || plain == typeof(bool));
}

/// <summary>An object, a struct or a collection in a payload.</summary>
internal sealed class PayloadItem(PayloadNode node, Type type)
{
    public PayloadNode Node => node;

    public Type Type => type;

    /// <summary>The first item that contains this one; null for the state.</summary>
    public PayloadItem? Parent { get; init; }

    /// <summary>Its member or its key in the parent; null in a list or a set.</summary>
    public object? Place { get; init; }

    /// <summary>Null for a struct, which has no identity.</summary>
    public object? Instance { get; init; }

    /// <summary>True for .NET's collections and tuples, which have no members of another build.</summary>
    public bool IsContainer { get; init; }

    public List<PayloadMember> Members { get; } = [];

    public List<PayloadItem> Children { get; } = [];

    public Fingerprint Print { get; set; }

    /// <summary>The value of the member <c>Id</c>, or of <c>OrderId</c> in an <c>Order</c>; null if unset.</summary>
    public UInt128? Id { get; set; }

    /// <summary>Its stored members that this build does not have; null until it is known which those are.</summary>
    public UnknownMember[]? Unknown { get; set; }

    /// <summary>True for a struct or a record, whose ordinary edits make a copy.</summary>
    public bool IsEditedByCopy => type.IsValueType || type.GetMember("<Clone>$").Length > 0;

    /// <summary>True for the committed or a pending state in the record of a transactional state.</summary>
    public bool IsTransactionalState => Parent?.Type is { GenericTypeArguments: [var state] } record
        && record.Name is "TransactionalStateRecord`1" or "PendingTransactionState`1" && type.IsAssignableTo(state);
}
