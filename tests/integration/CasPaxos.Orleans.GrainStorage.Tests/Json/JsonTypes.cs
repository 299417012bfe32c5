using System.Collections.Immutable;
using System.ComponentModel;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace CasPaxos.Orleans.GrainStorage.Tests;

internal sealed class Box<T>
{
    public T? Value { get; set; }
}

internal sealed record Passed<T>(T? Value);

/// <summary>Only our own read looks at its value.</summary>
internal sealed class Concealed<T>
{
    [Id(0)]
    private T? _value;

    public Concealed<T> With(T value)
    {
        _value = value;
        return this;
    }

    public override string ToString() => $"{_value}";
}

internal sealed record Amount(decimal Sum, string? Currency)
{
    public static Amount Zero { get; } = new(0, "EUR");
}

internal sealed class Address
{
    public static Address Unknown { get; } = new() { City = "nowhere" };

    public string? City { get; set; }

    public int Floor { get; set; }
}

internal sealed class Initialized
{
    public static readonly List<string> Guests = ["guest"];

    public bool IsActive { get; set; } = true;

    public decimal Credit { get; set; } = 1000;

    public string? Name { get; set; } = "new";

    [DefaultValue(5)]
    public int Five { get; set; }

    public List<string> Roles { get; set; } = ["guest"];

    public List<string> Shared { get; set; } = Guests;

    public List<int> Fixed { get; } = [1];

    public IReadOnlyList<int> Expression { get; set; } = [1, 2];

    public Queue<int> Waiting { get; } = new([1]);

    public ImmutableArray<int> Slice { get; set; } = [1];

    public Dictionary<string, int> AnyCase { get; set; } = new(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 };

    public SortedSet<int> Ranked { get; set; } = new(new Descending());

    public ImmutableHashSet<string> Tags { get; set; } =
        ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);

    public Amount Total { get; set; } = Amount.Zero;

    public Address Home { get; set; } = Address.Unknown;

    public Address? Work { get; set; } = new() { City = "here", Floor = 3 };

    public GrainId Owner { get; set; } = GrainId.Create("a", "b");

    [JsonConverter(typeof(StringEnumConverter))]
    public DayOfWeek? Day { get; set; } = DayOfWeek.Friday;

    public static void Reset()
    {
        Guests.Clear();
        Guests.Add("guest");
        Address.Unknown.City = "nowhere";
        Address.Unknown.Floor = 0;
    }

    public static Initialized Changed()
    {
        var state = new Initialized
        {
            IsActive = false, Credit = 0, Name = null, Five = 5, Roles = ["buyer"], Shared = ["other"],
            Expression = [3], Slice = default, Total = new(7.50m, null), Home = new() { Floor = 1 }, Work = new(),
            Owner = default, Day = null, Ranked = { 1, 2 }, AnyCase = { ["B"] = 2 },
        };
        state.AnyCase.Remove("a");
        state.Fixed[0] = 2;
        state.Waiting.Enqueue(2);
        state.Tags = state.Tags.Add("x");
        return state;
    }
}

internal sealed class Descending : IComparer<int>
{
    public int Compare(int x, int y) => y.CompareTo(x);
}

internal sealed class Encapsulated
{
    [Id(0)]
    private readonly List<Address> _wrapped = [];

    [Id(1)]
    private readonly List<Address> _shown = [];

    [Id(2)]
    private int _count;

    [Id(3)]
    private Address? _latest;

    private string _text = "";

    /// <summary>Orleans' serializer defines the objects here, where it does not read them.</summary>
    public IEnumerable<Address> High => All.Where(one => one.Floor > 0);

    public List<Address> All { get; set; } = [];

    public Guid Id { get; } = Guid.NewGuid();

    public string? Owner { get; private set; }

    public int Edits { get; set; }

    public string Text
    {
        get => _text;
        set
        {
            _text = value.Trim();
            Edits++;
        }
    }

    public int Count => _count;

    public IReadOnlyList<Address> Wrapped => _wrapped.AsReadOnly();

    public IReadOnlyList<Address> Shown => _shown;

    public int First => All[5].Floor + (_latest?.Floor ?? 0);

    public Encapsulated Fill()
    {
        _latest = new() { Floor = 1 };
        All.Add(_latest);
        _wrapped.Add(new() { City = "a" });
        _shown.Add(new() { City = "b" });
        _count = 3;
        Owner = "Ada";
        Text = "a";
        Text = "b";
        return this;
    }
}

internal sealed class Email
{
    [Id(0)]
    private readonly string _value;

    public Email(string value) => _value = value ?? throw new ArgumentNullException(nameof(value));

    public override string ToString() => _value;
}

internal sealed class TreeNode(string name)
{
    public string Name { get; } = name;

    public TreeNode? Parent { get; set; }

    public List<TreeNode> Children { get; } = [];
}

internal sealed record Positive(int Number)
{
    public int Number { get; init; } = Number > 0 ? Number : throw new ArgumentOutOfRangeException(nameof(Number));
}

internal sealed record Family(List<Box<Family>> Children);

internal sealed class Unlisted
{
    public string? Text { get; set; }
}

internal sealed class TwoWays
{
    public TwoWays(string text) => Text = text;

    public TwoWays(int number) => Text = $"{number}";

    public string Text { get; set; }
}

internal sealed class NamedList : List<int>
{
    public string? Name { get; set; }
}

internal sealed class WithCaches
{
    private int _calls;

    [JsonIgnore]
    public int Ignored { get; set; }

    [Id(0)]
    [System.Text.Json.Serialization.JsonIgnore]
    public int Marked { get; private set; }

    public string Text { get => field ?? ""; set; }

    public int Calls => _calls;

    public WithCaches Use()
    {
        Ignored = Marked = ++_calls;
        return this;
    }
}
