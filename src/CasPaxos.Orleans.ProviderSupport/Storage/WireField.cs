using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace CasPaxos.Orleans.Storage;

/// <summary>How the value of a <see cref="WireField"/> is delimited. The numbers are those of Orleans.</summary>
internal enum WireKind
{
    Number = 0,
    Fields = 1,
    Bytes = 2,
    Fixed32 = 3,
    Fixed64 = 4,
    Reference = 6,
}

/// <summary>The type in the header of a field. It has either a well-known id, or a number and a name.</summary>
internal sealed class WireTypeName
{
    public uint? WellKnownId { get; init; }

    /// <summary>Counts the types that the payload names, from 1.</summary>
    public int Number { get; init; }

    /// <summary>The <see cref="WireField.Position"/> of the field that spells out the name.</summary>
    public int Position { get; init; }

    /// <summary>The name as Orleans has written it, with its hash and length.</summary>
    public ReadOnlyMemory<byte> Encoded { get; init; }

    public required string Text { get; init; }
}

/// <summary>
/// A field in the output of Orleans' binary serializer. Orleans' own reader needs the application's types, which the
/// command line does not have.
/// </summary>
internal sealed class WireField
{
    public const byte EndOfFields = 0xE0, EndOfGroup = 0xE8;

    /// <summary>The forms of a type in a header.</summary>
    public const int Declared = 0, WellKnown = 1, Named = 2, NamedBefore = 3;

    /// <summary>Counts all fields of the payload, from 1. References use this number.</summary>
    public int Position { get; private init; }

    public long Id { get; private init; }

    public WireKind Kind { get; private init; }

    /// <summary>Null if the value has the declared type.</summary>
    public WireTypeName? Type { get; private init; }

    public ulong Number { get; private set; }

    public ReadOnlyMemory<byte> Bytes { get; private set; }

    /// <summary>The inner fields. Each base type has a group, and so do the parameters of a record.</summary>
    public IReadOnlyList<List<WireField>> Groups { get; private set; } = [];

    /// <summary>What a reference refers to; null for a null reference.</summary>
    public WireField? Target { get; private set; }

    public bool IsNull => Kind == WireKind.Reference && Target is null;

    /// <summary>The field that has the content: the target of a reference, or else this one.</summary>
    public WireField Content => Target ?? this;

    /// <summary>True for null, zero, false, an empty text and an empty list.</summary>
    public bool IsEmpty => Content is { Number: 0, Bytes.IsEmpty: true, Groups: [] }
        || (Type is null && Content.Groups is [[]]);

    /// <summary>Returns the content for a decimal, as a substitute in a <see cref="WireWriter"/>.</summary>
    public static WireField Of(decimal number) =>
        new() { Kind = WireKind.Bytes, Bytes = MemoryMarshal.AsBytes([number]).ToArray() };

    /// <summary>Returns a field with another id, for which a <see cref="WireWriter"/> writes this content.</summary>
    public WireField WithId(long id) =>
        new() { Id = id, Kind = WireKind.Reference, Type = Type, Target = IsNull ? null : Content };

    /// <summary>Lists this field and all fields inside it. It does not follow references.</summary>
    public List<WireField> Flatten()
    {
        List<WireField> all = [this];
        for (var i = 0; i < all.Count; i++)
        {
            all.AddRange(all[i].Groups.SelectMany(static group => group));
        }

        return all;
    }

    /// <exception cref="FormatException">The bytes are no such output.</exception>
    public static WireField Parse(ReadOnlyMemory<byte> bytes) => new Reader(bytes).Read(previousId: 0);

    private sealed class Reader(ReadOnlyMemory<byte> rest)
    {
        private readonly List<WireField> _fields = [];
        private readonly List<WireTypeName> _types = [];

        public WireField Read(long previousId)
        {
            var tag = Take(1).Span[0];
            var field = new WireField
            {
                Position = _fields.Count + 1,
                Kind = (WireKind)(tag >> 5),
                Id = previousId + ((tag & 7) == 7 ? (long)ReadNumber() : tag & 7),
                Type = ReadType((tag >> 3) & 3),
            };
            _fields.Add(field);
            switch (field.Kind)
            {
                case WireKind.Number:
                    field.Number = ReadNumber();
                    break;
                case WireKind.Fixed32 or WireKind.Fixed64:
                    field.Number = (ulong)ReadLittleEndian(field.Kind == WireKind.Fixed32 ? 4 : 8);
                    break;
                case WireKind.Bytes:
                    field.Bytes = Take(ReadNumber());
                    break;
                case WireKind.Reference when ReadNumber() is var number && number < (ulong)_fields.Count:
                    field.Target = number == 0 ? null : _fields[(int)number - 1];
                    break;
                case WireKind.Fields when RuntimeHelpers.TryEnsureSufficientExecutionStack():
                    field.Groups = ReadGroups();
                    break;
                default:
                    throw Wrong();
            }

            return field;
        }

        private static FormatException Wrong() => new("The bytes are no output of Orleans' serializer.");

        private List<List<WireField>> ReadGroups()
        {
            var groups = new List<List<WireField>>();
            for (var end = EndOfGroup; end == EndOfGroup; end = Take(1).Span[0])
            {
                var group = new List<WireField>();
                while (rest.Span is not [EndOfFields or EndOfGroup, ..])
                {
                    group.Add(Read(group is [.., var last] ? last.Id : 0));
                }

                groups.Add(group);
            }

            return groups;
        }

        private WireTypeName? ReadType(int form) => form switch
        {
            Declared => null,
            WellKnown when (uint)ReadNumber() is var id => new() { WellKnownId = id, Text = $"[Id({id})]" },
            Named => ReadTypeName(),
            _ => _types.ElementAtOrDefault((int)ReadNumber() - 1) ?? throw Wrong(),
        };

        private WireTypeName ReadTypeName()
        {
            const int VersionAndHashBytes = 5;
            var start = rest;
            Take(VersionAndHashBytes);
            var text = Encoding.UTF8.GetString(Take(ReadNumber()).Span);
            _types.Add(new()
            {
                Number = _types.Count + 1,
                Position = _fields.Count + 1,
                Encoded = start[..^rest.Length],
                Text = text,
            });
            return _types[^1];
        }

        /// <summary>The zeros at the low end of a number say how many bytes it has.</summary>
        private ulong ReadNumber()
        {
            var bytes = 1 + (rest.Span is [0, var second, ..] ? 8 + byte.TrailingZeroCount(second)
                : rest.Span is [var first, ..] ? byte.TrailingZeroCount(first)
                : throw Wrong());
            return bytes <= 10 ? (ulong)(ReadLittleEndian(bytes) >> bytes) : throw Wrong();
        }

        private UInt128 ReadLittleEndian(int count)
        {
            var bytes = Take((ulong)count).Span;
            var number = UInt128.Zero;
            for (var i = 0; i < count; i++)
            {
                number |= (UInt128)bytes[i] << (8 * i);
            }

            return number;
        }

        private ReadOnlyMemory<byte> Take(ulong count)
        {
            var taken = count <= (ulong)rest.Length ? rest[..(int)count] : throw Wrong();
            rest = rest[taken.Length..];
            return taken;
        }
    }
}
