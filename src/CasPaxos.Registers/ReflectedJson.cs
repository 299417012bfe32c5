using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace CasPaxos.Registers;

/// <summary>
/// JSON by reflection, also in programs that have it off by default, as <c>dotnet run app.cs</c> has. It is refused if
/// such a program was trimmed, because properties that the trimmer has removed would silently not be stored.
/// </summary>
internal static class ReflectedJson
{
    /// <summary>Throws <see cref="NotSupportedException"/> for each type if this library was trimmed.</summary>
    public static readonly IJsonTypeInfoResolver Resolver = JsonSerializer.IsReflectionEnabledByDefault || !IsTrimmed()
        ? new DefaultJsonTypeInfoResolver()
        : new Refusal();

    /// <summary>The name is put together here, so that the trimmer cannot see that the type is looked for.</summary>
    private static bool IsTrimmed() =>
        typeof(ReflectedJson).Assembly.GetType($"{typeof(ReflectedJson).FullName}+{nameof(IUnused)}") is null;

    /// <summary>Nothing refers to it, so the trimmer removes it.</summary>
    private interface IUnused;

    private sealed class Refusal : IJsonTypeInfoResolver
    {
        public JsonTypeInfo GetTypeInfo(Type type, JsonSerializerOptions options) => throw new NotSupportedException(
            $"This program was trimmed, so the JSON of '{type}' could lack data. Publish it with " +
            "<TrimMode>partial</TrimMode>, or without PublishTrimmed and PublishAot. For a type of your own, you can " +
            "instead give JsonRegisterSerializer the options of a JsonSerializerContext.");
    }
}
