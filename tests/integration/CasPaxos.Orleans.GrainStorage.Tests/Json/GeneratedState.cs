namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// The source code of three nested state classes, in the namespace newSEED. There, T0.Make() returns a state. The
/// namespace oldSEED has an older form of them, which lacks some members.
/// </summary>
internal sealed class GeneratedState
{
    private static readonly string[] Kinds = ["class", "class", "record", "constructed class", "record struct"];

    /// <summary>@ stands for the type, and # for the name.</summary>
    private static readonly string[] Forms =
    [
        "public @ # { get; set; }", "public @ # { get; init; }", "public @ # { get; private set; }",
        "public @ # { get; }", "public @ #", "private @ #", "private readonly @ #", "internal @ # { get; set; }",
    ];

    /// <summary>Types, and expressions for their values. # stands for a number.</summary>
    private static readonly (string Type, string Value)[] Values =
    [
        ("bool", "true"), ("int", "#"), ("long?", "#"), ("decimal", "#"), ("decimal", "#.50m"), ("double", "#.5"),
        ("string", "\"text #\""), ("DayOfWeek", "DayOfWeek.Friday"), ("DateTime", "new DateTime(#, DateTimeKind.Utc)"),
        ("Guid", "new Guid(#, 0, 0, new byte[8])"), ("object", "#u"), ("List<int>", "[#, 0]"), ("string[]", "[\"#\"]"),
        ("HashSet<int>", "[#]"), ("Stack<int>", "new([#, 0])"), ("Queue<int>", "new([#, 0])"),
        ("IReadOnlyList<int>", "[#, 0]"), ("ImmutableArray<int>", "[#]"), ("(int, bool)", "(#, false)"),
        ("Dictionary<string, int>", "new(StringComparer.OrdinalIgnoreCase) { [\"k#\"] = 0 }"),
    ];

    /// <summary>The same for members that contain the next class. # stands for that class, or for its value.</summary>
    private static readonly (string Type, string Value)[] Containers =
    [
        ("#", "#"), ("object", "#"), ("List<#>", "[#, #]"), ("#[]", "[#]"), ("ImmutableList<#>", "[#]"),
        ("IReadOnlyList<#>", "[#, #]"), ("(string, #)", "(\"a\", #)"), ("Dictionary<int, #>", "new() { [1] = # }"),
        ("Stack<#>", "new([#, #])"), ("Wrapper<#>", "new(#)"),
    ];

    private readonly Random _random;
    private int _members;

    public GeneratedState(int seed)
    {
        _random = new(seed);
        var types = Enumerable.Range(0, 3).Select(depth => (Kind: Pick(Kinds), Members: NewMembers(depth))).ToList();
        Source = "using System; using System.Collections.Generic; using System.Collections.Immutable; using Orleans;\n"
            + Print("new", static _ => true) + Print("old", static one => !one.IsNew);

        string Print(string build, Func<Member, bool> has) => $"namespace {build}{seed} {{\n"
            + "public class Wrapper<T> { public Wrapper() { } public Wrapper(T item) => _item = item; "
            + "[Id(0)] private T _item; }\n"
            + string.Concat(types.Select((one, depth) => Declare($"T{depth}", one.Kind, [.. one.Members.Where(has)])))
            + "}\n";
    }

    public string Source { get; }

    private static string Declare(string name, string kind, Member[] members)
    {
        var isPositional = kind != "class";
        var passed = members[..(isPositional ? 1 : 0)];
        var parameters = string.Concat(passed.Select(one => $"({one.Type} {one.Name})"));
        var own = kind == "constructed class"
            ? $"public {passed[0].Type} {passed[0].Name} {{ get; }} = {passed[0].Name};\n"
            : isPositional ? "" : $"public {name}() {{ }}\n";
        var declared = members[passed.Length..].Select((one, id) =>
            $"[Id({id})] {one.Form.Replace("@", one.Type).Replace("#", one.Name)}" +
            (one.Initial is not null && kind != "record struct"
                ? $" = {one.Initial};" : one.Form.EndsWith('}') ? "" : ";"));
        var chained = string.Concat(passed.Select(one => $" : this(({one.Type})({one.Value}))"));
        var assigned = string.Concat(members[passed.Length..].Select(one => $"{one.Name} = {one.Value}; "));
        return $"public {kind.Replace("constructed ", "")} {name}{parameters} {{\n{own}" +
            $"{string.Join('\n', declared)}\n" +
            $"private {name}(byte a, byte b){chained} {{ {assigned}}}\npublic static {name} Make() => new(0, 0); }}\n";
    }

    private T Pick<T>(T[] choices) => choices[_random.Next(choices.Length)];

    /// <summary>Both forms have the first member, which may be a parameter, and the one with the next class.</summary>
    private Member[] NewMembers(int depth)
    {
        var members = Enumerable.Range(0, _random.Next(3, 7))
            .Select(index => NewMember(isNew: index % 2 == 1)).ToList();
        if (depth < 2)
        {
            var (type, value) = Pick(Containers);
            var next = $"T{depth + 1}";
            var made = value.Replace("#", $"{next}.Make()");
            var member = new Member($"M{_members++}", Pick(Forms), type.Replace("#", next), made, null, IsNew: false);
            members.Insert(_random.Next(2) * members.Count, member);
        }

        return [.. members];
    }

    private Member NewMember(bool isNew)
    {
        var (type, value) = Pick(Values);
        return new(
            $"M{_members++}",
            Pick(Forms),
            type,
            _random.Next(3) == 0 ? "default" : value.Replace("#", $"{_random.Next(1, 99)}"),
            _random.Next(2) == 0 ? null : value.Replace("#", "100"),
            isNew);
    }

    private sealed record Member(string Name, string Form, string Type, string Value, string? Initial, bool IsNew);
}
