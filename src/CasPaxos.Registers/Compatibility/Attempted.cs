namespace CasPaxos.Registers;

/// <summary>The former name of <see cref="WriteResult{T}"/>. Each converts to the other.</summary>
/// <typeparam name="T">The type of the register's values.</typeparam>
/// <param name="Applied">False if the change was refused. <paramref name="Current"/> then shows why.</param>
/// <param name="Current">The state that the change made, or the state for which it was refused.</param>
[Obsolete("Use WriteResult<T>.", DiagnosticId = "CASPAXOS001")]
public readonly record struct Attempted<T>(bool Applied, Held<T> Current)
{
    /// <summary>Converts from the type that registers return.</summary>
    public static implicit operator Attempted<T>(WriteResult<T> value) => new(value.Applied, value.Current);

    /// <summary>Converts to the type that registers return.</summary>
    public static implicit operator WriteResult<T>(Attempted<T> value) => new(value.Applied, value.Current);

    // With the two conversions alone, comparing both types would be ambiguous. "in" keeps "== default" unambiguous.

    /// <summary>True if both are equal.</summary>
    public static bool operator ==(Attempted<T> left, in WriteResult<T> right) => left.Equals(right);

    /// <summary>True if they differ.</summary>
    public static bool operator !=(Attempted<T> left, in WriteResult<T> right) => !left.Equals(right);

    /// <summary>True if both are equal.</summary>
    public static bool operator ==(in WriteResult<T> left, Attempted<T> right) => right.Equals(left);

    /// <summary>True if they differ.</summary>
    public static bool operator !=(in WriteResult<T> left, Attempted<T> right) => !right.Equals(left);
}
