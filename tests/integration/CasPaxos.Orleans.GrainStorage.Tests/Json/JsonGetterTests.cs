namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Getters and initializers that could mislead a read (rules J1 and J3).</summary>
public sealed class JsonGetterTests
{
    private readonly JsonBuild _build = new();

    [Fact]
    public void A_value_is_not_taken_for_the_static_initial_one() =>
        ComesBack(new Owned { Owner = new(GrainId.Parse("a/b")) });

    [Fact]
    public void A_getter_may_be_wider_than_its_field_or_return_a_new_collection() => ComesBack(new Wide().Fill());

    [Fact]
    public void A_constructor_that_checks_its_arguments_still_gives_its_comparer() =>
        ComesBack(new Board("a") { Top = { 1, 2 } });

    [Fact]
    public void A_static_list_within_an_initial_object_stays_as_it_is()
    {
        ComesBack(new Nested { Inner = { Roles = ["buyer"] } });

        Assert.Equal(["guest"], Nested.Guests);
    }

    [Fact]
    public void A_private_field_keeps_its_value_when_its_getter_comes_goes_or_changes()
    {
        var older = _build.Read<PlainCounter>(_build.Write(new NotedCounter(3)));
        Assert.Equal("3 1", $"{older}");

        older.Raise();
        var record = _build.Rewrite(older);

        var newer = _build.Read<NotedCounter>(record);
        Assert.Equal((4, 2), (newer.Count, newer.Items.Count));
    }

    [Fact]
    public void An_outdated_computed_member_changes_no_stored_one()
    {
        var older = _build.Read<PlainLines>(_build.Write(new NotedLines { Lines = [new() { Floor = 1 }, new()] }));

        older.Lines!.RemoveAt(1);

        Assert.Equal(1, Assert.Single(_build.Read<NotedLines>(_build.Rewrite(older)).Lines!).Floor);
    }

    [Fact]
    public void A_list_behind_a_private_field_is_filled_through_its_getter() =>
        ComesBack(new Lazily { Items = { 1, 2 } });

    [Fact]
    public void A_member_that_Orleans_could_never_read_does_not_stop_the_activation()
    {
        var read = _build.Read<Contact>(JsonBuild.RecordOf("""{"Mail":{"Value":"a"},"Name":"Ada"}"""));

        Assert.Equal("Ada", read.Name);
    }

    private void ComesBack<T>(T state) =>
        Assert.Equal(Leaves.Of(state), Leaves.Of(_build.Read<T>(_build.Write(state!))));

    private sealed class Owned
    {
        private static readonly Passed<GrainId> None = new(default(GrainId));

        public Passed<GrainId> Owner { get; set; } = None;
    }

    private sealed class Wide
    {
        [Id(0)]
        private byte _level;

        [Id(1)]
        private HashSet<Unlisted> _all = [];

        public int Level => _level;

        public IEnumerable<Unlisted> All => _all;

        public List<string> Tags { get => field ?? []; set; }

        public Wide Fill()
        {
            _level = 2;
            _all = [new()];
            Tags = ["a"];
            return this;
        }
    }

    private sealed class Board(string name)
    {
        public string Name { get; } = name.Trim();

        public SortedSet<int> Top { get; } = new(new Descending());
    }

    private sealed class Rights
    {
        public List<string> Roles { get; set; } = [];
    }

    private sealed class Nested
    {
        public static List<string> Guests { get; } = ["guest"];

        public Rights Inner { get; set; } = new() { Roles = Guests };
    }

    public sealed class NotedCounter()
    {
        [Id(0)]
        private readonly int _count;

        [Id(1)]
        private readonly List<int> _items = [];

        public NotedCounter(int count)
            : this()
        {
            _count = count;
            _items.Add(count);
        }

        public int Count => _count;

        public IReadOnlyList<int> Items => _items;
    }

    private sealed class PlainCounter
    {
        [Id(0)]
        private int _count;

        [Id(1)]
        private readonly List<int> _items = [];

        public IReadOnlyList<int> Items => _items.AsReadOnly();

        public void Raise() => _items.Add(++_count);

        public override string ToString() => $"{_count} {_items.Count}";
    }

    private sealed class NotedLines
    {
        private int _looks;

        public List<Address>? Lines { get; set; }

        public List<Address>? View => _looks++ >= 0 ? Lines : null;

        public Address Last => Lines![^1];
    }

    private sealed class PlainLines
    {
        public List<Address>? Lines { get; set; }
    }

    private sealed class Lazily
    {
        private List<int>? _items;

        public List<int> Items => _items ??= [];
    }

    private sealed class Mailbox(string address)
    {
        public string Value { get; } = address.Trim();
    }

    private sealed class Contact
    {
        public Mailbox? Mail { get; private set; }

        public string? Name { get; set; }
    }
}
