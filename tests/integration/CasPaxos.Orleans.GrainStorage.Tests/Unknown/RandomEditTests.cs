using System.Globalization;
using System.Runtime.InteropServices;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// An older build edits the collections of a state at random, and writes after one or more edits. A model knows the
/// member of the newer build that each item must have. New items often equal one that is removed.
/// </summary>
public sealed class RandomEditTests
{
    [Fact]
    public void After_any_edits_the_write_succeeds_and_each_item_has_its_own_members() =>
        CheckAll(new BinaryBuild(), new BinaryBuild(), seeds: 3);

    [Fact]
    public void The_same_holds_for_JSON() => CheckAll(new JsonBuild(), new JsonBuild(), seeds: 3);

    [Fact]
    [Trait("Category", "Slow")]
    public void The_same_holds_for_many_seeds()
    {
        CheckAll(new BinaryBuild(), new BinaryBuild(), seeds: 150);
        CheckAll(new JsonBuild(), new JsonBuild(), seeds: 50);
    }

    internal static void CheckAll(IStateBuild older, IStateBuild newer, int seeds)
    {
        var first = int.Parse(Environment.GetEnvironmentVariable("CASPAXOS_SEED") ?? "0", CultureInfo.InvariantCulture);
        for (var seed = first; seed < first + seeds; seed++)
        {
            new Run<NotedClass<string>, PlainClass<string>>(seed, older, newer)
            {
                Newer = (key, note) => new() { Key = TextOf(key % 3), Note = note },
                Older = key => new() { Key = TextOf(key % 3), Count = key },
                Edit = item => new() { Key = item.Key, Count = item.Count + 1000 },
                NoteOf = item => item.Note,
            }.Check();
            new Run<NotedRecord<string>, PlainRecord<string>>(seed, older, newer)
            {
                Newer = (key, note) => new(TextOf(key % 3), key, note),
                Older = key => new(TextOf(key % 3), key),
                Edit = item => item with { Count = item.Count + 1000 },
                NoteOf = item => item.Note,
            }.Check();
            new Run<NotedStruct<string>, PlainStruct<string>>(seed, older, newer)
            {
                Newer = (key, note) => new(TextOf(key % 3), key, note),
                Older = key => new(TextOf(key % 3), key),
                Edit = item => item with { Count = item.Count + 1000 },
                NoteOf = item => item.Note,
            }.Check();
            new Run<NotedEntity, PlainEntity>(seed, older, newer)
            {
                Newer = (key, note) => new(key, 1, note),
                Older = key => new(key, 1),
                Edit = item => item with { Count = item.Count + 1 },
                NoteOf = item => item.Note,
            }.Check();

            // Without a text or an id, a struct is known only by its values.
            new Run<NotedStruct<int>, PlainStruct<int>>(seed, older, newer)
            {
                Newer = (key, note) => new(key, key, note),
                Older = key => new(key, key),
                Edit = item => item,
                NoteOf = item => item.Note,
            }.Check();
        }
    }

    private static string TextOf(int key) => new('a', key + 1);

    private sealed class Run<TNewer, TOlder>(int seed, IStateBuild older, IStateBuild newer)
    {
        private const int ShelfCount = Shelves<int>.Count;

        private readonly Random _random = new(seed);
        private int _keys;

        public required Func<int, int, TNewer> Newer { get; init; }

        public required Func<int, TOlder> Older { get; init; }

        public required Func<TOlder, TOlder> Edit { get; init; }

        public required Func<TNewer, int> NoteOf { get; init; }

        public void Check()
        {
            var stored = new Shelves<TNewer>();
            for (var shelf = 0; shelf < ShelfCount; shelf++)
            {
                stored.Put(shelf, [.. Enumerable.Range(0, _random.Next(6)).Select(_ => Newer(++_keys, _keys))]);
            }

            var record = newer.Write(stored);
            var state = older.Read<Shelves<TOlder>>(record);
            for (var step = 0; step < 30; step++)
            {
                var model = Enumerable.Range(0, ShelfCount)
                    .Select(shelf => state.Get(shelf).Zip(stored.Get(shelf).Select(NoteOf)).ToList()).ToList();
                for (var edits = _random.Next(1, 4); edits > 0; edits--)
                {
                    Change(model[PickShelf()], model[PickShelf()]);
                }

                foreach (var (shelf, items) in model.Index())
                {
                    state.Put(shelf, items.ConvertAll(one => one.First));
                }

                record = older.Rewrite(state);
                stored = newer.Read<Shelves<TNewer>>(record);
                var expected = model.Select(items => string.Join(',', items.Select(one => one.Second)));
                var found = model.Select((_, shelf) => string.Join(',', stored.Get(shelf).Select(NoteOf)));
                Assert.True(
                    expected.SequenceEqual(found),
                    $"CASPAXOS_SEED={seed}, {typeof(TOlder)}, step {step}: {string.Join('|', expected)} became " +
                    string.Join('|', found));
                state = _random.Next(5) == 0 ? older.Read<Shelves<TOlder>>(record) : state;
            }
        }

        /// <summary>The keys of the dictionaries are positions, and a struct's members stay with its key.</summary>
        private int PickShelf()
        {
            var shelf = _random.Next(ShelfCount);
            return typeof(TOlder).IsValueType && (shelf is 6 or 8) ? shelf - 1 : shelf;
        }

        private void Change(List<(TOlder Item, int Note)> list, List<(TOlder Item, int Note)> other)
        {
            var (at, added) = (_random.Next(list.Count), (Older(++_keys), 0));
            switch (list is [] ? 0 : _random.Next(11))
            {
                case 0:
                    list.Insert(_random.Next(list.Count + 1), added);
                    break;
                case 1:
                    list.RemoveAt(at);
                    break;
                case 2:
                    list.RemoveAt(0);
                    list.Add(added);
                    break;
                case 3:
                    list[at] = added;
                    break;
                case 4:
                    list.Reverse();
                    break;
                case 5:
                    _random.Shuffle(CollectionsMarshal.AsSpan(list));
                    break;
                case 6:
                    list.RemoveAll(_ => _random.Next(4) == 0);
                    break;
                case 7 when _random.Next(3) == 0:
                    list.Clear();
                    list.Add(added);
                    break;
                case 8:
                    list[at] = (Edit(list[at].Item), list[at].Note);
                    break;
                default:
                    var (moved, note) = list[at];
                    list.RemoveAt(at);
                    other.Insert(_random.Next(other.Count + 1), (_random.Next(2) == 0 ? moved : Edit(moved), note));
                    break;
            }
        }
    }
}
