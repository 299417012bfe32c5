using System.Collections.Immutable;
using CasPaxos.Orleans.Storage;
using Newtonsoft.Json;

namespace CasPaxos.Orleans.GrainStorage.Tests;

public sealed class BinaryChangeTests
{
    private static readonly Trip Trip = new(1, 2);
    private static readonly TripClass Class = new() { From = 1, To = 2 };

    /// <summary>A stored value, its new type, and the JSON that is read, or "!" and a part of the error.</summary>
    private static readonly (object Stored, Type Type, string Expected)[] Changes =
    [
        Change<TripWithIds>(Class, "!TripWithIds.From was stored before its type changed"),
        Change<TripClass>(Trip, "!TripClass.From"),
        Change<TripSwapped>(Class, "!TripSwapped.From"),
        Change<TripWithIds>(Trip, "!TripWithIds.From has moved"),
        Change<TripSwapped>(Trip, "!TripSwapped.From was stored with the id or position 0, but now has 1"),
        Change<TripClassSwapped>(Class, "!TripClassSwapped.From"),
        Change<TripInserted>(Trip, "!TripInserted.To"),
        Change<TripShortened>(Trip, "!TripShortened.From would be read into To"),
        Change<TripReused>(Trip, "!TripReused.To would be read into Step"),
        Change<FlatPallet>(new Pallet(2.5, 7), "!FlatPallet.Weight"),
        Change<Pallet>(new FlatPallet(2.5, 7), "!Pallet.Weight"),
        Change<PalletPushedDown>(new Pallet(2.5, 7), "!PalletPushedDown.Weight has moved"),
        Change<uint>(7, "!.Value was stored as Int32"),
        Change<double>(7, "!.Value was stored as Int32"),
        Change<decimal>(7L, "!.Value was stored as Int64"),
        Change<short>(70_000, "!.Value"),
        Change<int>(true, "!.Value"),
        Change<float>(0.123456789012, "!.Value"),
        Change<string>(Guid.Empty, "!.Value"),
        Change<TimeSpan>(DateTime.UnixEpoch, "!.Value"),
        Change<DateTimeOffset>(DateTime.UnixEpoch, "!.Value"),
        Change<object>(Trip, "!.Value"),
        Change<Figure>(new Square(3), "!.Value"),
        Change<TripClass>(new List<int> { 1 }, "!.Value"),
        Change<HashSet<int>>(new List<int> { 1 }, "!.Value"),
        Change<List<int>>(new HashSet<int> { 1 }, "!.Value"),
        Change<ImmutableArray<int>>(new List<int> { 1 }, "!.Value"),
        Change<SortedSet<int>>(ImmutableList.Create(1, 1), "!.Value"),
        Change<ImmutableList<uint>>(ImmutableList.Create(1), "!.Value"),
        Change<ImmutableList<TripSwapped>>(ImmutableList.Create(Trip), "!TripSwapped.From"),
        Change<Dictionary<int, TripSwapped>>(new Dictionary<int, Trip> { [1] = Trip }, "!TripSwapped.From"),
        Change<List<int>>(new List<int?> { null }, "!.Value was stored as null"),
        Change<List<TripStruct>>(new List<Trip> { Trip, Trip }, "!shared object"),
        Change<Two<Trip, TripRenamed>>(new Two<Trip, Trip>(Trip, Trip), "!.Right shares"),
        Change<(int, int)>((1, 2, 3), "!.Value"),
        Change<Holder<object>>(new Holder<object>(Trip), "!TripSwapped.From"),
        Change<Holder<object>>(new Holder<object>(new Gone(1)), "!.Value contains the type 'gone-new'"),
        Change<StageInserted>(Stage.Paid, "!constant of StageInserted"),
        Change<RightsInserted>(Rights.All, "!constant of RightsInserted"),
        Change<StageInserted>(Stage.Open, "0"),
        Change<StageRenamed>(Stage.Paid, "1"),
        Change<RightsAdded>(Rights.All, "3"),
        Change<Stage>(1, "1"),
        Change<SortedSet<int>>(ImmutableList.Create(2, 1), "[1,2]"),
        Change<Two<Trip, int>>(new Two<TripClass, int>(Class, 3), "{'Left':{'From':1,'To':2},'Right':3}"),
        Change<Two<TripStruct, int>>(new Two<TripClass, int>(Class, 3), "{'Left':{'From':1,'To':2},'Right':3}"),
        Change<TripRenamed>(Trip, "{'Start':1,'End':2}"),
        Change<TripStruct>(Trip, "{'From':1,'To':2}"),
        Change<TripRetyped>(Trip, "{'From':1,'LegacyTo':2,'To':0}"),
        Change<Two<int, string>>(new LeftOnly<int>(1), "{'Left':1,'Right':null}"),
        Change<long?>(int.MinValue, "-2147483648"),
        Change<short>(-7L, "-7"),
        Change<decimal>(19.99, "19.99"),
        Change<decimal?>(-19.99f, "-19.99"),
        Change<decimal>((System.Half)0.5, "0.5"),
        Change<decimal[]>(new[] { 0.1, 1e20, 1e-5 }, "[0.1,100000000000000000000.0,0.00001]"),
        Change<Two<decimal, double>>(new Two<double, double>(0.1, 0.1), "{'Left':0.1,'Right':0.1}"),
        Change<Holder<object>>(
            new Holder<object>(new Fare(19.99, "a", "a")), "{'Value':{'Price':19.99,'Name':'a','SameName':'a'}}"),
        Change<double>(19.99m, "19.99"),
        Change<float>(19.99m, "19.99"),
        Change<decimal>(0.1 + 0.2, "!.Value"),
        Change<decimal>(1e300, "!.Value"),
        Change<decimal>(double.NaN, "!.Value"),
        Change<double>(1m / 3, "!.Value"),
        Change<double>(2.5f, "2.5"),
        Change<long[]>(new List<int> { 1 }, "[1]"),
        Change<IReadOnlyList<int>>(new List<int> { 1 }, "[1]"),
        Change<HashSet<int>>(new List<int>(), "[]"),
        Change<Holder<Square>>(new Holder<Figure>(new Square(3)), "{'Value':{'Side':3}}"),
    ];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_changed_type_reads_the_stored_values_or_names_the_member(int format) => CheckChanges(new(), format);

    [Fact]
    public void A_state_that_was_a_positional_record_is_read_as_a_class()
    {
        var build = new BinaryBuild();

        var read = build.Read<TripClass>(build.Write(Trip));

        Assert.Equal((1, 2), (read.From, read.To));
    }

    [Fact]
    public void A_payload_without_a_shape_shows_unknown_ids_and_other_groups()
    {
        var build = new BinaryBuild();

        var dropped = build.Inspector.Inspect(typeof(LeftOnly<int>), build.Write(Trip).Payload).Single();
        var unreadable = build.Inspector.Inspect(typeof(TripWithIds), build.Write(Class).Payload)[0];

        Assert.Equal((MemberProblemKind.Dropped, "#1"), (dropped.Kind, dropped.Member));
        Assert.Equal((MemberProblemKind.Unreadable, "TripWithIds"), (unreadable.Kind, unreadable.Type));
    }

    [Fact]
    public void The_payload_of_an_unchanged_shape_is_not_examined()
    {
        var build = new BinaryBuild();
        var state = new Holder<object>(new long[10_000]);
        var record = build.Write(state);
        build.Read<Holder<object>>(record);

        var before = GC.GetAllocatedBytesForCurrentThread();
        build.Read<Holder<object>>(record);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 80_000, 100_000);
    }

    internal static void CheckChanges(BinaryBuild build, int format) => Assert.All(
        Changes.Where(one => format > 1 || one.Stored is not Enum), // Format 1 has no constants.
        change =>
        {
            var state = Activator.CreateInstance(HolderOf(change.Stored.GetType()), change.Stored)!;
            var record = BinaryBuild.Rename(build.Write(state, format), "-old", "-new");
            if (change.Expected is ['!', .. var part])
            {
                var refusal = Assert.Throws<InvalidDataException>(() => build.Read(HolderOf(change.Type), record));
                Assert.Contains(part, refusal.Message, StringComparison.Ordinal);
                return;
            }

            var read = JsonConvert.SerializeObject(build.Read(HolderOf(change.Type), record));
            Assert.Equal($"{{'Value':{change.Expected}}}", read.Replace('"', '\''));
        });

    private static Type HolderOf(Type type) => typeof(Holder<>).MakeGenericType(type);

    private static (object, Type, string) Change<T>(object stored, string expected) => (stored, typeof(T), expected);
}
