using System.Collections.Concurrent;
using System.Reflection.Metadata;
using System.Text.Json;

namespace CasPaxos.Orleans.Admin;

/// <summary>The class that Orleans' JSON serializer has named in the <c>$type</c> of a state.</summary>
/// <param name="FullName">Without assemblies, such as <c>System.Collections.Generic.List[Shop.Item]</c>.</param>
/// <param name="Name">Without namespaces too, such as <c>List[Item]</c>.</param>
internal sealed record PayloadClass(string FullName, string Name)
{
    private static readonly ConcurrentDictionary<string, PayloadClass> Parsed = new(StringComparer.Ordinal);

    /// <summary>Stands for all payloads that name no class.</summary>
    public static PayloadClass None { get; } = new("", "");

    public static PayloadClass Of(ReadOnlySpan<byte> payload)
    {
        var json = new Utf8JsonReader(payload, new JsonReaderOptions { MaxDepth = 1000 });
        try
        {
            var isObject = json.Read() && json.TokenType == JsonTokenType.StartObject;

            // A column of type jsonb changes the order of the members.
            while (isObject && json.Read() && json.TokenType == JsonTokenType.PropertyName)
            {
                if (json.ValueTextEquals("$type"u8))
                {
                    return json.Read() && json.TokenType == JsonTokenType.String
                        ? Parsed.GetOrAdd(json.GetString()!, Parse)
                        : None;
                }

                json.Skip();
            }

            return None;
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
        {
            return None;
        }
    }

    /// <summary>True if an operator may mean this class by a text.</summary>
    public bool IsCalled(string text) => text == FullName || text == Name;

    public override string ToString() => this == None ? "no class" : FullName;

    private static PayloadClass Parse(string text) =>
        TypeName.TryParse(text, out var type, new TypeNameParseOptions { MaxNodes = 200 })
            ? new(Format(type, static one => one.FullName), Format(type, static one => one.Name))
            : new(text, text);

    private static string Format(TypeName type, Func<TypeName, string> name) =>
        type.IsArray ? $"{Format(type.GetElementType(), name)}[]"
        : type.IsConstructedGenericType
            ? $"{name(type.GetGenericTypeDefinition()).Split('`')[0]}" +
                $"[{string.Join(',', type.GetGenericArguments().Select(argument => Format(argument, name)))}]"
        : name(type);
}
