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

/// <summary>
/// A field in the output of Orleans' binary serializer. Orleans' own reader needs the application's types, which the
/// command line does not have.
/// </summary>
internal sealed class WireField
{
    private const int DepthMax = 200;
    private const byte EndOfFields = 0xE0, EndOfGroup = 0xE8;

    public long Id { get; private init; }

    public WireKind Kind { get; private init; }

    /// <summary>
    /// Counts the types that the output names, from 1; 0 for the declared type; -1 for a built-in one.
    /// </summary>
    public long Type { get; private init; }

    public ulong Number { get; private set; }

    public ReadOnlyMemory<byte> Bytes { get; private set; }

    /// <summary>The inner fields. Each base type has a group, and so do the parameters of a record.</summary>
    public List<List<WireField>> Groups { get; } = [];

    /// <summary>What a reference refers to; null for a null reference.</summary>
    public WireField? Target { get; private set; }

    /// <exception cref="FormatException">The bytes are no such output.</exception>
    public static WireField Parse(ReadOnlyMemory<byte> bytes) => new Reader(bytes).Read(previousId: 0, depth: 0);

    private sealed class Reader(ReadOnlyMemory<byte> rest)
    {
        private readonly List<WireField> _fields = [];
        private long _types;

        public WireField Read(long previousId, int depth)
        {
            var tag = Take(1).Span[0];
            var field = new WireField
            {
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
                case WireKind.Fields when depth < DepthMax:
                    ReadGroups(field.Groups, depth + 1);
                    break;
                default:
                    throw Wrong();
            }

            return field;
        }

        private static FormatException Wrong() => new("The bytes are no output of Orleans' serializer.");

        private void ReadGroups(List<List<WireField>> groups, int depth)
        {
            for (var end = EndOfGroup; end == EndOfGroup; end = Take(1).Span[0])
            {
                var group = new List<WireField>();
                while (rest.Span is not [EndOfFields or EndOfGroup, ..])
                {
                    group.Add(Read(group is [.., var last] ? last.Id : 0, depth));
                }

                groups.Add(group);
            }
        }

        private long ReadType(int form)
        {
            const int BuiltIn = 1, Named = 2, VersionAndHashBytes = 5;
            if (form == Named)
            {
                Take(VersionAndHashBytes);
                Take(ReadNumber());
                return ++_types;
            }

            var number = form == 0 ? 0 : (long)ReadNumber();
            return form == BuiltIn ? -1 : number;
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
