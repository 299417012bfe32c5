namespace CasPaxos.Orleans.Storage;

/// <summary>Which states <see cref="IGrainStateLister"/> returns.</summary>
public sealed class GrainStateQuery
{
    /// <summary>Selects one state of the grains of a class, or of the class that implements an interface.</summary>
    /// <param name="grainClassOrInterface">For example <c>typeof(IAccountGrain)</c>.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    public GrainStateQuery(Type grainClassOrInterface, string stateName)
        : this(default(GrainType), stateName) =>
        Class = grainClassOrInterface ?? throw new ArgumentNullException(nameof(grainClassOrInterface));

    /// <summary>Selects one state of the grains of a type, whose class this silo need not have.</summary>
    /// <param name="grainType">Orleans' name of the type, such as <c>account</c>.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    public GrainStateQuery(GrainType grainType, string stateName) =>
        (GrainType, StateName) = (grainType, stateName ?? throw new ArgumentNullException(nameof(stateName)));

    /// <summary>The name of the grain storage. Default null: the default storage.</summary>
    public string? StorageName { get; init; }

    /// <summary>
    /// Only grains whose key begins with this text. Orleans writes a Guid as 32 hexadecimal digits, an integer in
    /// hexadecimal capitals, and a compound key as one of these, <c>+</c> and the text. Default empty: all.
    /// </summary>
    public string KeyPrefix { get; init; } = "";

    /// <summary>
    /// Resumes after this <see cref="ListedGrain.Cursor"/> of the same query. It stays valid on every silo, after
    /// restarts, and when its state is cleared. Default null: from the beginning.
    /// </summary>
    public string? After { get; init; }

    /// <summary>The most states of a page. Default 1,000; 1 to 10,000.</summary>
    public int PageSize { get; init; } = 1000;

    /// <summary>
    /// True to list during a move from another storage, although states that are still in the source are missing.
    /// Default false.
    /// </summary>
    public bool AllowIncomplete { get; init; }

    internal Type? Class { get; }

    internal GrainType GrainType { get; }

    internal string StateName { get; }
}
