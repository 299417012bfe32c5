using System.Text.Json;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The properties at the beginning of a JSON object that describe it. Later ones with such names are a user's keys.
/// </summary>
/// <remarks>
/// To Orleans, an id is any text. Ours are a number, which may be followed by <c>:</c> and the name of a collection's
/// comparer, or by <c>=</c> and the id of the object that this one only repeats.
/// </remarks>
internal struct JsonHead
{
    public string? Id { get; private set; }

    /// <summary>The id of the object that this one stands for.</summary>
    public string? Reference { get; private set; }

    public JsonElement? Type { get; private set; }

    /// <summary>The items of a list.</summary>
    public JsonElement? Values { get; private set; }

    /// <summary>The number of these properties.</summary>
    public int Count { get; private set; }

    public readonly string? Original => After('=');

    public readonly string? Comparer => After(':');

    public static bool IsReserved(string name) => name is "$id" or "$ref" or "$type" or "$values";

    public static JsonHead Of(JsonElement json)
    {
        var head = new JsonHead { Values = json.ValueKind == JsonValueKind.Array ? json : null };
        if (json.ValueKind == JsonValueKind.Object)
        {
            foreach (var property in json.EnumerateObject())
            {
                if (!head.TryTake(property))
                {
                    break;
                }

                head.Count++;
            }
        }

        return head;
    }

    private readonly string? After(char mark) =>
        Id is [>= '0' and <= '9', ..] && Id.AsSpan().IndexOfAnyExceptInRange('0', '9') is > 0 and var at
        && Id[at] == mark
            ? Id[(at + 1)..]
            : null;

    private bool TryTake(JsonProperty property)
    {
        var name = System.Runtime.InteropServices.JsonMarshal.GetRawUtf8PropertyName(property);
        var value = property.Value;
        if (name is not [(byte)'$', ..])
        {
            return false;
        }

        if (value.ValueKind == JsonValueKind.String && Id is null && name.SequenceEqual("$id"u8))
        {
            Id = value.GetString();
        }
        else if (value.ValueKind == JsonValueKind.String && Type is null && name.SequenceEqual("$type"u8))
        {
            Type = value;
        }
        else if (value.ValueKind == JsonValueKind.String && Count == 0 && name.SequenceEqual("$ref"u8))
        {
            Reference = value.GetString();
        }
        else if (value.ValueKind == JsonValueKind.Array && name.SequenceEqual("$values"u8))
        {
            Values = value;
        }
        else
        {
            return false;
        }

        return true;
    }
}
