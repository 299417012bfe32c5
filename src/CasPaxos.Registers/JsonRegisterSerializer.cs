using System.Text.Json;

namespace CasPaxos.Registers;

/// <summary>Stores values as UTF-8 JSON. If JSON would lose a member of a value, writing it fails.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
/// <param name="options">The JSON options; null for <see cref="JsonSerializerOptions.Web"/> with public fields.</param>
/// <remarks>
/// Both methods throw <see cref="NotSupportedException"/> for a type with a public member that JSON would not write or
/// not read back. They also throw it for a value of a derived type, unless its base type names it with
/// <see cref="System.Text.Json.Serialization.JsonDerivedTypeAttribute"/>. The message names the member and the remedy.
/// Without options, <see cref="Serialize"/> also throws it if a public member would come back with another value.
/// Private fields are not stored. Only <see cref="Deserialize"/> notices a type without a usable constructor, so
/// <see cref="Register{T}"/> calls it before each write. A stack is stored from its bottom to its top.
/// </remarks>
public sealed class JsonRegisterSerializer<T>(JsonSerializerOptions? options = null) : IRegisterSerializer<T>
{
    private readonly JsonSerializerOptions _options = JsonLosses.Refuse(options ?? JsonLosses.Default);
    private readonly bool _compares = options is null;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Serialize(T value)
    {
        var bytes = JsonStacks.Serialize(value, _options);
        if (_compares && TryRead(bytes, out var read)
            && JsonComparison.FindLoss(_options.GetTypeInfo<T>(), value, read) is { } loss)
        {
            throw JsonLosses.Lossy(typeof(T), loss);
        }

        return bytes;
    }

    /// <inheritdoc/>
    public T Deserialize(ReadOnlyMemory<byte> bytes) => JsonSerializer.Deserialize<T>(bytes.Span, _options)!;

    /// <summary>The caller's own read reports a failure. Only it knows whether the value would be stored.</summary>
    private bool TryRead(byte[] bytes, out T? value)
    {
        try
        {
            value = Deserialize(bytes);
            return true;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            value = default;
            return false;
        }
    }
}
