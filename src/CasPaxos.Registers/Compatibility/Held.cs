namespace CasPaxos.Registers;

/// <summary>The former name of <see cref="RegisterState{T}"/>. Each converts to the other.</summary>
/// <typeparam name="T">The type of the register's values.</typeparam>
/// <param name="Value">The value; <c>default</c> if the register does not exist.</param>
/// <param name="ETag">The ETag of this state; <see cref="ETag.Absent"/> if the register does not exist.</param>
[Obsolete("Use RegisterState<T>.", DiagnosticId = "CASPAXOS001")]
public readonly record struct Held<T>(T? Value, ETag ETag)
{
    /// <summary>False if the register was deleted or never written.</summary>
    public bool Exists => !ETag.IsAbsent;

    /// <summary>Converts from the type that registers return.</summary>
    public static implicit operator Held<T>(RegisterState<T> value) => new(value.Value, value.ETag);

    /// <summary>Converts to the type that registers return.</summary>
    public static implicit operator RegisterState<T>(Held<T> value) => new(value.Value, value.ETag);

    // With the two conversions alone, comparing both types would be ambiguous. "in" keeps "== default" unambiguous.

    /// <summary>True if both are equal.</summary>
    public static bool operator ==(Held<T> left, in RegisterState<T> right) => left.Equals(right);

    /// <summary>True if they differ.</summary>
    public static bool operator !=(Held<T> left, in RegisterState<T> right) => !left.Equals(right);

    /// <summary>True if both are equal.</summary>
    public static bool operator ==(in RegisterState<T> left, Held<T> right) => right.Equals(left);

    /// <summary>True if they differ.</summary>
    public static bool operator !=(in RegisterState<T> left, Held<T> right) => !right.Equals(left);
}
