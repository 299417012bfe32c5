using System.Globalization;
using static System.FormattableString;

namespace CasPaxos.Orleans.Storage;

/// <summary>The text of a type, and of all types that its members declare.</summary>
/// <remarks>
/// <para>
/// A line is a list of types with spaces between them, which refer to each other by their index. The first is the
/// line's own. A type is <c>?</c>, a name of .NET such as <c>Int32</c>, <c>[ITEM</c>, <c>{KEY,VALUE</c>, or <c>=</c>
/// and its groups of members. Groups have <c>;</c> between them, and are lists like <c>ID:NAME:TYPE,…</c>.
/// </para>
/// <para>
/// Format 2 adds only what a reader of format 1 skips. A name may have arguments, as in <c>SortedSet`1&lt;3</c>. Types
/// are followed by <c>#2</c> and by notes like <c>INDEX:KIND:TEXT</c>. The kinds are <c>n</c> for the name of a
/// collection, <c>b</c> for a base collection, <c>d</c> for the <c>ID,TYPE</c> of a derived type, and <c>e</c> for the
/// constants of an enum, written as in C#.
/// </para>
/// </remarks>
internal sealed class ShapeLine
{
    private const string FormatMark = "#2";

    private readonly List<ShapeType> _types = [];
    private readonly List<string> _notes = [];

    public static string Write(ShapeType root)
    {
        var line = new ShapeLine();
        line.IndexOf(root);
        var texts = new List<string>();
        while (texts.Count < line._types.Count)
        {
            line.WriteNotes(texts.Count);
            texts.Add(line.WriteType(line._types[texts.Count]));
        }

        return string.Join(' ', [.. texts, FormatMark, .. line._notes]);
    }

    /// <summary>Reads both formats. Whatever it does not understand becomes an unknown type.</summary>
    public static ShapeType Parse(string text)
    {
        var words = text.Split(' ');
        var count = words.TakeWhile(static word => word != FormatMark).Count();
        var line = new ShapeLine();
        line._types.AddRange(words.Take(count).Select(_ => new ShapeType { IsFirstFormat = count == words.Length }));
        var any = new ShapeType { Kind = ShapeKind.OneOf, Arguments = [.. line._types] };
        foreach (var (type, word) in line._types.Zip(words))
        {
            line.ReadType(type, word, any);
        }

        foreach (var note in words.Skip(count + 1))
        {
            if (note.Split(':') is [var index, var kind, var content] && line.At(index) != ShapeType.Unknown)
            {
                line.ReadNote(line.At(index), kind, content.Split(','));
            }
        }

        return line.At("0");
    }

    private static uint? NumberOf(string text) =>
        uint.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static IEnumerable<string> WriteConstants(ShapeType type)
    {
        var next = Int128.Zero;
        foreach (var (name, value) in type.Constants)
        {
            yield return value == next ? name : Invariant($"{name}={value}");
            next = value + 1;
        }
    }

    private static void ReadConstants(ShapeType type, string[] constants)
    {
        var next = Int128.Zero;
        foreach (var parts in constants.Select(static one => one.Split('=')))
        {
            if (parts is [_, var text] && Int128.TryParse(text, CultureInfo.InvariantCulture, out var value))
            {
                next = value;
            }

            type.Constants[parts[0]] = next++;
        }
    }

    private int IndexOf(ShapeType type)
    {
        if (type.Kind == ShapeKind.Nullable)
        {
            return IndexOf(type.Arguments[0]);
        }

        if (!_types.Contains(type))
        {
            _types.Add(type);
        }

        return _types.IndexOf(type);
    }

    private string WriteType(ShapeType type) => type.Kind switch
    {
        ShapeKind.Members => "=" + string.Join(';', type.Groups.Select(
            group => string.Join(',', group.Select(one => $"{one.Id}:{one.Name}:{IndexOf(one.Type)}")))),
        ShapeKind.Collection => type.Name switch
        {
            WireCollection.List or WireCollection.Set => "[",
            WireCollection.Dictionary => "{",
            _ => $"{type.Name}<",
        } + string.Join(',', type.Arguments.Select(IndexOf)),
        _ => type.Name,
    };

    private void WriteNotes(int index)
    {
        var type = _types[index];
        if (type.Name == WireCollection.Set)
        {
            _notes.Add($"{index}:n:{type.Name}");
        }

        if (type.BaseCollection is { } collection)
        {
            _notes.Add($"{index}:b:{IndexOf(collection)}");
        }

        if (type.Constants.Count > 0)
        {
            _notes.Add($"{index}:e:{string.Join(',', WriteConstants(type))}");
        }

        _notes.AddRange(type.Derived.Select(one => $"{index}:d:{one.Key},{IndexOf(one.Value)}"));
    }

    private ShapeType At(string index) =>
        NumberOf(index) is { } number && number < _types.Count ? _types[(int)number] : ShapeType.Unknown;

    private void ReadType(ShapeType type, string word, ShapeType any)
    {
        if (word is ['=', .. var groups])
        {
            type.Kind = ShapeKind.Members;
            type.Groups = [.. groups.Split(';').Select(ReadGroup)];
            return;
        }

        var (name, arguments) = word switch
        {
            ['[', .. var item] => (type.IsFirstFormat ? WireCollection.AnyList : WireCollection.List, [At(item)]),
            ['{', .. var entry] => (WireCollection.Dictionary, Array.ConvertAll(entry.Split(','), At)),
            _ when word.Split('<') is [var generic, var list] => (generic, Array.ConvertAll(list.Split(','), At)),
            [.., '`', >= '1' and <= '8' and var arity] => (word, Enumerable.Repeat(any, arity - '0').ToArray()),
            _ => (word, new[] { any }),
        };
        type.Become(name, arguments);
    }

    private List<ShapeMember> ReadGroup(string group) => [.. group.Split(',')
        .Select(static member => member.Split(':'))
        .Where(static parts => parts.Length == 3 && NumberOf(parts[0]) is not null)
        .Select(parts => new ShapeMember(NumberOf(parts[0])!.Value, parts[1], At(parts[2])))];

    private void ReadNote(ShapeType type, string kind, string[] parts)
    {
        switch (kind)
        {
            case "n":
                type.Become(parts[0], type.Arguments);
                break;
            case "b":
                type.BaseCollection = At(parts[0]);
                break;
            case "d" when NumberOf(parts[0]) is { } id:
                type.Derived[id] = At(parts[^1]);
                break;
            case "e":
                ReadConstants(type, parts);
                break;
        }
    }
}
