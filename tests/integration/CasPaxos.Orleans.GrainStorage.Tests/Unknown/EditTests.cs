using System.Text.RegularExpressions;
using CasPaxos.Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// Edits in which it is hard to tell an item from its successor. The stored items have the notes 1, 2, 3 and so on,
/// which the editing build does not know. A 0 stands for an item without a note (rule J3).
/// </summary>
public abstract class EditTests
{
    [Fact]
    public void An_item_that_stays_keeps_its_member_and_no_other_item_gets_it() => CheckAll(NewBuild());

    [Fact]
    public void An_object_that_returns_after_a_write_has_its_member_again()
    {
        var build = NewBuild();
        var list = build.Read<List<PlainRecord<int>>>(build.Write(new List<NotedRecord<int>> { new(5, 5, 1) }));
        var original = list[0];

        list[0] = original with { Count = 6 };
        build.Rewrite(list);
        list.Add(original);

        Assert.Equal("11", NotesOf(build.Rewrite(list), 2));
    }

    [Fact]
    public void A_struct_of_a_removed_object_leaves_nothing_to_an_equal_one_of_a_new_object()
    {
        var build = NewBuild();
        List<Holder<NotedStruct<int>>> stored = [new(new(5, 5, 1)), new(new(6, 6, 2))];
        var list = build.Read<List<Holder<PlainStruct<int>>>>(build.Write(stored));

        list.RemoveAt(0);
        list.Add(new(new(5, 5)));

        Assert.Equal("20", NotesOf(build.Rewrite(list), 2));
    }

    [Fact]
    public void An_edited_struct_keeps_its_member_although_another_has_its_former_values()
    {
        var build = NewBuild();
        var stored = new Dictionary<int, NotedStruct<int>> { [0] = new(0, 1, 1), [1] = new(0, 2, 2) };
        var state = build.Read<Dictionary<int, PlainStruct<int>>>(build.Write(stored));

        (state[0], state[1], state[2]) = (new(0, 2), new(0, 3), new(0, 1));

        var again = build.Read<Dictionary<int, NotedStruct<int>>>(build.Rewrite(state));
        Assert.Equal((1, 2, 0), (again[0].Note, again[1].Note, again[2].Note));
    }

    [Theory]
    [InlineData(7, 3)]
    [InlineData(8, 0)]
    public void An_id_that_is_unique_only_in_its_parent_needs_a_second_value_to_move(int count, int note)
    {
        var build = NewBuild();
        List<List<NotedEntity>> stored = [[new(1, 5, 1), new(2, 7, 3)], [new(1, 6, 2)]];
        var orders = build.Read<List<List<PlainEntity>>>(build.Write(stored));

        orders[0].RemoveAt(1);
        orders[1].Add(new(2, count));

        Assert.Equal(note, build.Read<List<List<NotedEntity>>>(build.Rewrite(orders))[1][1].Note);
    }

    [Fact]
    public void The_copies_that_transactions_make_of_a_state_keep_its_members()
    {
        var build = NewBuild();
        var stored = new TransactionalStateRecord<NotedClass<int>> { CommittedState = new() { Count = 5, Note = 1 } };
        var record = build.Read<TransactionalStateRecord<PlainClass<int>>>(build.Write(stored));

        record.PendingStates.Add(new PendingTransactionState<PlainClass<int>> { State = new() { Count = 6 } });
        Assert.Equal("11", NotesOf(build.Rewrite(record), 2));
        record.CommittedState = record.PendingStates[0].State;
        record.PendingStates.Clear();
        Assert.Equal("1", NotesOf(build.Rewrite(record), 1));
        record.CommittedState = new() { Count = 7 };
        Assert.Equal("1", NotesOf(build.Rewrite(record), 1));
    }

    internal static void CheckAll(IStateBuild build)
    {
        CheckClasses(build);
        CheckRecords(build);
        CheckStructs(build);
        CheckNamedPlaces(build);
    }

    private protected abstract IStateBuild NewBuild();

    /// <summary>Lists the notes in a record. The items without one must come last.</summary>
    private static string NotesOf(GrainStateRecord record, int items) => string.Concat(
        Regex.Matches(BinaryBuild.TextOf(record), "\"Note\":(\\d)").Select(one => one.Groups[1].Value))
        .PadRight(items, '0');

    private static void CheckClasses(IStateBuild build)
    {
        Check("abc", list => [.. list.Skip(1), New('a')], "230");
        Check("aaa", list => [.. list.Skip(1), New('a')], "230");
        Check("abc", list => [New('c'), list[0], list[1]], "012");
        Check("abc", list => [list[0], New('b'), list[2]], "103");
        Check("abc", _ => [New('x'), New('y'), New('a')], "000");
        Check("abc", list => [.. list, new() { Key = list[0].Key }], "1230");

        // A client sends the list back, and so all its objects and texts are new.
        Check("abc", _ => [New('a'), New('b'), New('c')], "123");
        Check("abc", _ => [New('a'), New('c'), New('d')], "130");

        static PlainClass<string> New(char key) => new() { Key = new(key, 2) };

        void Check(string keys, Func<List<PlainClass<string>>, List<PlainClass<string>>> edit, string notes) =>
            CheckList(build, keys, Stored, edit, notes);

        static NotedClass<string> Stored(char key, int note) => new() { Key = new(key, 2), Note = note };
    }

    private static void CheckRecords(IStateBuild build)
    {
        Check("abc", list => [.. list.Skip(1), new('a', 1)], "230");
        Check("abc", list => [list[0], list[1] with { Count = 2 }, list[2], new('d', 1)], "1230");
        Check("abc", list => [.. list.Select(one => one with { Count = 2 })], "123");
        Check("aab", list => [.. list.Select(one => one with { })], "123");
        Check("abc", list => [list[0], new('x', 1), list[2]], "103");
        Check("ab", list => [new('b', 1), list[0]], "01");

        void Check(string keys, Func<List<PlainRecord<int>>, List<PlainRecord<int>>> edit, string notes) =>
            CheckList(build, keys, (key, note) => new NotedRecord<int>(key, 1, note), edit, notes);
    }

    private static void CheckStructs(IStateBuild build)
    {
        Check("aaba", list => list, "1234");
        Check("aaba", list => [.. list, list[0]], "12340");
        Check("aaba", list => [.. list.Skip(1), new('c', 1)], "2340");
        Check("aaba", list => [new('c', 1), .. list.SkipLast(1)], "0123");
        Check("abaca", list => list.FindAll(one => one.Key == 'a'), "135");
        Check("abc", list => [list[2], list[0], list[1]], "312");
        Check("abc", list => [list[0], list[1] with { Count = 2 }, list[2]], "123");

        // Nothing shows which of the equal structs is left.
        Check("aab", list => [list[1], list[2]], "03");

        void Check(string keys, Func<List<PlainStruct<int>>, List<PlainStruct<int>>> edit, string notes) =>
            CheckList(build, keys, (key, note) => new NotedStruct<int>(key, 1, note), edit, notes);
    }

    private static void CheckNamedPlaces(IStateBuild build)
    {
        Check<PlainStruct<int>>(new NotedStruct<int>(5, 6, 1), item => item with { Key = 7 }, "1");
        Check<PlainStruct<int>>(new NotedStruct<int>(0, 6, 1), item => item with { Count = 7 }, "1");
        Check<PlainStruct<int>>(new NotedStruct<int>(5, 6, 1), _ => new(7, 8), "1");
        Check<PlainRecord<int>>(new NotedRecord<int>(5, 6, 1), item => item with { Count = 7 }, "1");
        Check<PlainRecord<string>>(new NotedRecord<string>("a", 0, 1), item => item with { Count = 7 }, "1");
        Check<PlainRecord<int>>(new NotedRecord<int>(5, 6, 1), _ => new(7, 8), "0");
        Check<PlainRecord<Stage>>(new NotedRecord<Stage>(Stage.Paid, 6, 1), _ => new(Stage.Paid, 8), "0");
        Check<PlainEntity>(new NotedEntity(5, 6, 1), _ => new(7, 6), "0");
        Check<PlainClass<string>>(new NotedClass<string> { Key = "a", Note = 1 }, _ => new() { Key = "a" }, "0");

        void Check<T>(object stored, Func<T, T> edit, string note)
        {
            var state = build.Read<Dictionary<int, T>>(Store(stored));
            state[0] = edit(state[0]);
            Assert.Equal(note, NotesOf(build.Rewrite(state), 1));
        }

        GrainStateRecord Store(object item)
        {
            var type = typeof(Dictionary<,>).MakeGenericType(typeof(int), item.GetType());
            var dictionary = (System.Collections.IDictionary)Activator.CreateInstance(type)!;
            dictionary[0] = item;
            return build.Write(dictionary);
        }
    }

    private static void CheckList<TNewer, TOlder>(
        IStateBuild build,
        string keys,
        Func<char, int, TNewer> make,
        Func<List<TOlder>, List<TOlder>> edit,
        string notes)
    {
        var list = build.Read<List<TOlder>>(build.Write(keys.Select((key, index) => make(key, index + 1)).ToList()));

        var stored = build.Read<List<TNewer>>(build.Rewrite(edit(list)));

        Assert.Equal(notes, string.Concat(stored.Select(one => typeof(TNewer).GetProperty("Note")!.GetValue(one))));
    }
}

public sealed class BinaryEditTests : EditTests
{
    /// <summary>Only a silo can serialize references to grains.</summary>
    private protected override IStateBuild NewBuild() => new BinaryBuild(services: JsonBuild.Services);
}

public sealed class JsonEditTests : EditTests
{
    private protected override IStateBuild NewBuild() => new JsonBuild();
}
