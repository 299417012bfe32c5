using System.Runtime.CompilerServices;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Writes <see cref="WireField"/>s, which may come from several payloads, as one payload. It gives new numbers to the
/// references and the named types.
/// </summary>
internal sealed class WireWriter
{
    private const int LongId = 7;

    private readonly List<byte> _bytes = [];
    private readonly Dictionary<WireField, (int Position, WireField By)> _written = [];
    private readonly Dictionary<WireField, WireField> _substitutes;
    private int _fields;

    /// <param name="root">The outermost field.</param>
    /// <param name="substitutes">The objects that are written in place of others.</param>
    public WireWriter(WireField root, Dictionary<WireField, WireField>? substitutes = null)
    {
        _substitutes = substitutes ?? [];
        Write(root, previousId: 0);
    }

    /// <summary>The types that the payload names, in its order.</summary>
    public List<WireTypeName> Named { get; } = [];

    public byte[] ToArray() => [.. _bytes];

    private void Write(WireField field, long previousId)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        _fields++;

        // The first field that needs an object contains it, and later ones refer to it. A field that occurs twice may
        // be a number or a struct, to which nothing can refer.
        var content = _substitutes.GetValueOrDefault(field.Content, field.Content);
        var isReference = field.IsNull
            || (!_written.TryAdd(content, (_fields, field)) && (content != field || _written[content].By != field));
        WriteHeader(isReference ? WireKind.Reference : content.Kind, field.Id - previousId, field.Type);
        if (isReference)
        {
            WriteNumber((ulong)_written.GetValueOrDefault(content).Position);
            return;
        }

        switch (content.Kind)
        {
            case WireKind.Number:
                WriteNumber(content.Number);
                break;
            case WireKind.Bytes:
                WriteNumber((ulong)content.Bytes.Length);
                _bytes.AddRange(content.Bytes.Span);
                break;
            case WireKind.Fields:
                WriteGroups(content.Groups);
                break;
            default:
                WriteLittleEndian(content.Number, content.Kind == WireKind.Fixed32 ? 4 : 8);
                break;
        }
    }

    private void WriteGroups(IReadOnlyList<List<WireField>> groups)
    {
        foreach (var group in groups)
        {
            for (var i = 0; i < group.Count; i++)
            {
                Write(group[i], i == 0 ? 0 : group[i - 1].Id);
            }

            _bytes.Add(group == groups[^1] ? WireField.EndOfFields : WireField.EndOfGroup);
        }
    }

    private void WriteHeader(WireKind kind, long idStep, WireTypeName? type)
    {
        var form = type switch
        {
            null => WireField.Declared,
            { WellKnownId: not null } => WireField.WellKnown,
            _ => Named.Contains(type) ? WireField.NamedBefore : WireField.Named,
        };
        _bytes.Add((byte)(((int)kind << 5) | (form << 3) | (int)Math.Min(idStep, LongId)));
        if (idStep >= LongId)
        {
            WriteNumber((ulong)idStep);
        }

        if (form == WireField.Named)
        {
            Named.Add(type!);
            _bytes.AddRange(type!.Encoded.Span);
        }
        else if (type is not null)
        {
            WriteNumber(type.WellKnownId ?? (ulong)(Named.IndexOf(type) + 1));
        }
    }

    private void WriteNumber(ulong number)
    {
        var count = ((int)ulong.Log2(number) / 7) + 1;
        WriteLittleEndian((((UInt128)number << 1) | 1) << (count - 1), count);
    }

    private void WriteLittleEndian(UInt128 number, int count)
    {
        for (var i = 0; i < count; i++)
        {
            _bytes.Add((byte)(number >> (8 * i)));
        }
    }
}
