using System.Text.Json;

namespace CasPaxos.Registers;

/// <summary>Stores values as UTF-8 JSON. If JSON would lose a member of a value, writing it fails.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
/// <param name="options">The JSON options; null for <see cref="JsonSerializerOptions.Web"/> with public fields.</param>
/// <remarks>
/// Both methods throw <see cref="NotSupportedException"/> for a type with a public member that JSON would not write or
/// not read back. They also throw it for a value of a derived type, unless its base type names it with
/// <see cref="System.Text.Json.Serialization.JsonDerivedTypeAttribute"/>. The message names the member and the remedy.
/// Private fields are not stored. Only <see cref="Deserialize"/> notices a type without a usable constructor, so
/// <see cref="Register{T}"/> calls it before each write. A read reverses a stack, as System.Text.Json does.
/// </remarks>
public sealed class JsonRegisterSerializer<T>(JsonSerializerOptions? options = null) : IRegisterSerializer<T>
{
    private readonly JsonSerializerOptions _options = JsonLosses.Refuse(options ?? JsonLosses.Default);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Serialize(T value) => JsonSerializer.SerializeToUtf8Bytes(value, _options);

    /// <inheritdoc/>
    public T Deserialize(ReadOnlyMemory<byte> bytes) => JsonSerializer.Deserialize<T>(bytes.Span, _options)!;
}
