namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// The source code of three nested types in two builds. One of them has a random change. Each member is named M and a
/// number, which it keeps when it is renamed or moved.
/// </summary>
internal sealed class GeneratedShape
{
    private static readonly string[] Kinds = ["class", "record", "struct", "record struct"];

    /// <summary>Types, and expressions for their values. # stands for a number.</summary>
    private static readonly (string Type, string Value)[] Values =
    [
        ("int", "-#"), ("long", "# * 100000000000"), ("uint", "#"), ("byte", "#"), ("bool", "true"), ("int?", "#"),
        ("double", "#.5"), ("float", "#.25f"), ("decimal", "#.75m"), ("string", "\"text #\""), ("object", "#u"),
        ("TimeSpan", "new TimeSpan(#)"), ("DateTime", "new DateTime(#)"), ("List<int>", "[#, #]"), ("uint[]", "[#]"),
        ("HashSet<int>", "[#]"), ("Guid", "new Guid(#, 0, 0, new byte[8])"), ("string", "\"shared\""),
    ];

    /// <summary>The same for members that contain the next type. # stands for that type, or for its value.</summary>
    private static readonly (string Type, string Value)[] Containers =
    [
        ("#", "#"), ("object", "#"), ("List<#>", "[#, #]"), ("#[]", "[#]"), ("ImmutableList<#>", "[#]"),
        ("IReadOnlyList<#>", "[#]"), ("(string, #)", "(\"a\", #)"), ("Dictionary<int, #>", "new() { [1] = # }"),
        ("SortedDictionary<string, #>", "new() { [\"a\"] = # }"), ("List<object>", "[1, #]"),
    ];

    private readonly Random _random;
    private readonly int _seed;
    private int _members;

    public GeneratedShape(int seed)
    {
        _seed = seed;
        _random = new(seed);
        var before = Enumerable.Range(0, 3).Select(NewType).ToList();
        var changed = _random.Next(before.Count);
        Change = Enum.GetValues<Edit>()[seed % Enum.GetValues<Edit>().Length];
        var after = before.Select((type, depth) => depth == changed ? Apply(type) : type).ToList();
        Source = Print("old", before) + Print("new", after);
    }

    public enum Edit
    {
        Rename,
        Add,
        Remove,
        Insert,
        Reorder,
        Retype,
        OtherKind,
        OtherBase,
    }

    public Edit Change { get; }

    public bool IsHarmless => Change is Edit.Rename or Edit.Add or Edit.Remove;

    /// <summary>Has the namespaces oldSEED and newSEED. In each, T0.Make() returns a state.</summary>
    public string Source { get; }

    private static string Declare(string kind, string name, Member[] inherited, Member[] own, string rest)
    {
        var parent = inherited is [] ? "" : $" : {name}Base";
        if (!kind.StartsWith("record", StringComparison.Ordinal))
        {
            var members = own.Select((one, i) => $"[Id({i * 9})] public {one.Type} {one.Name} {{ get; set; }} ");
            return $"[GenerateSerializer] public {kind} {name}{parent} {{ {string.Concat(members)}{rest} }}\n";
        }

        var parameters = string.Join(", ", inherited.Concat(own).Select(one => $"{one.Type} {one.Name} = default"));
        var passed = inherited is [] ? "" : $"({string.Join(", ", inherited.Select(one => one.Name))})";
        return $"[GenerateSerializer] public {kind} {name}({parameters}){parent}{passed} {{ {rest} }}\n";
    }

    private T Pick<T>(T[] choices) => choices[_random.Next(choices.Length)];

    private Member NewMember() => NewMember(Pick(Values), "", $"{_random.Next(1, 200)}");

    private Member NewMember((string Type, string Value) form, string type, string value) => new(
        $"M{_members++:D2}",
        form.Type.Replace("#", type, StringComparison.Ordinal),
        form.Value.Replace("#", value, StringComparison.Ordinal));

    private Declaration NewType(int depth)
    {
        Member[] members =
        [
            .. Enumerable.Range(0, _random.Next(2, 5)).Select(_ => NewMember()),
            depth == 2 ? NewMember() : NewMember(Pick(Containers), $"T{depth + 1}", $"T{depth + 1}.Make()"),
        ];
        _random.Shuffle(members);
        return new(Pick(Kinds), Inherited: _random.Next(2), members);
    }

    private Declaration Apply(Declaration type)
    {
        var at = _random.Next(type.Members.Length - 1);
        var (head, one, tail) = (type.Members[..at], type.Members[at], type.Members[(at + 1)..]);
        return Change switch
        {
            Edit.Rename => type with { Members = [.. head, one with { Name = $"{one.Name}Renamed" }, .. tail] },
            Edit.Add => type with { Members = [.. type.Members, NewMember()] },
            Edit.Remove => type with { Members = type.Members[..^1] },
            Edit.Insert => type with { Members = [.. head, one with { Name = "M99" }, one, .. tail] },
            Edit.Reorder => type with { Members = [.. head, .. tail, one] },
            Edit.Retype => type with { Members = [.. head, NewMember() with { Name = one.Name }, .. tail] },
            Edit.OtherKind => type with { Kind = Pick([.. Kinds.Except([type.Kind])]) },
            _ => type with { Inherited = (type.Inherited + _random.Next(1, 3)) % 3 },
        };
    }

    private string Print(string build, List<Declaration> types)
    {
        var texts = types.Select((type, depth) =>
        {
            var inherited = type.Members[..(type.IsStruct ? 0 : type.Inherited)];
            var values = string.Join(", ", type.Members.Select(one => $"{one.Name} = {one.Value}"));
            var make = $"public static T{depth} Make() => new() {{ {values} }};";
            return $"[Alias(\"s{_seed}t{depth}-{build}\")] "
                + Declare(type.Kind, $"T{depth}", inherited, type.Members[inherited.Length..], make)
                + (inherited is [] ? "" : Declare(type.Kind, $"T{depth}Base", [], inherited, ""));
        });
        return $"namespace {build}{_seed} {{\n{string.Concat(texts)}}}\n";
    }

    private sealed record Member(string Name, string Type, string Value);

    /// <param name="Inherited">How many of the members are in a base type.</param>
    private sealed record Declaration(string Kind, int Inherited, Member[] Members)
    {
        public bool IsStruct => Kind.EndsWith("struct", StringComparison.Ordinal);
    }
}
