namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Gives the class of a grain's state a version, which is stored with each state. A class without it has version 1.
/// A state of an earlier version is read through the upgrades from <c>AddCasPaxosStateUpgrade</c>. A state of any
/// other version is refused, and stays as it is.
/// </summary>
/// <param name="version">1 or more. Never use a number again for another class of the same state.</param>
/// <remarks>
/// It applies to the <c>T</c> of <c>IPersistentState&lt;T&gt;</c> or <c>ITransactionalState&lt;T&gt;</c>, not to the
/// classes inside it.
/// </remarks>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Interface, Inherited = false)]
public sealed class StateVersionAttribute(int version) : Attribute
{
    /// <summary>The version of the states that this class describes.</summary>
    public int Version => version;

    /// <summary>
    /// For a class that was renamed: its former name with the namespace, such as <c>Shop.Order</c>. Orleans' JSON names
    /// the class in each state, and goes on using this name. Default null, for the present name.
    /// </summary>
    public string? StoredName { get; set; }
}
