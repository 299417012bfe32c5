using System.Collections.Immutable;
using System.Text.Json.Serialization;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Orleans;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Journals.Tests;

/// <summary>What holds a trim back, and what does not (rule 51).</summary>
public sealed class HoldRuleTests
{
    private static readonly ImmutableSortedDictionary<string, string> None =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    [Fact]
    public void Rule_51_every_hold_stops_a_trim() => Assert.All(
        Enum.GetValues<HoldCause>(),
        static cause => Assert.Equal(SavePermit.Nothing, HoldRules.Decide([new(cause, "T")], keepsAllEvents: false)));

    [Fact]
    public void Consent_counts_as_people_type_it_but_not_for_a_transition_that_throws()
    {
        Assert.True(HoldRules.IsAccepted(new(HoldCause.LostMember, "Cart", "Note"), [" \"cart.note\"\r"]));
        Assert.False(HoldRules.IsAccepted(new(HoldCause.LostMember, "Cart", "Note"), ["Cart", "Cart.Not"]));
        Assert.False(HoldRules.IsAccepted(new(HoldCause.ApplyThrows, "Paid"), ["Paid"]));
    }

    /// <summary>Journals keep these texts, so they must stay readable.</summary>
    [Theory]
    [InlineData(false, "Lines Next Lines[].Count Lines[].Price")]
    [InlineData(true, "Lines#0 Next#1 Lines#0[].Count#p0 Lines#0[].Price#p1")]
    public void A_build_marks_its_version_and_its_members_once(bool isBinary, string members)
    {
        var build = new BuildMarks(typeof(Cart<Line>), version: 2, isBinary);

        var marks = build.AddTo(None, []);

        Assert.Equal(("2", members), (marks["snapshot-version"], marks["state"]));
        Assert.Same(marks, build.AddTo(marks, []));
        Assert.Empty(build.FindHolds(marks));
        Assert.Empty(BuildMarks.RemoveFrom(marks));
    }

    [Theory]
    [InlineData(typeof(Shorter), false, "UnknownMember Lines[].Price")]
    [InlineData(typeof(Shorter), true, "UnknownMember Lines[].Price")]
    [InlineData(typeof(Declared), false, "")]
    [InlineData(typeof(Renamed), false, "UnknownMember Lines[].Price")]
    [InlineData(typeof(Renamed), true, "")]
    [InlineData(typeof(KeepsJsonName), false, "")]
    [InlineData(typeof(Swapped), false, "")]
    [InlineData(typeof(Swapped), true, "MovedMember Lines[].Count, MovedMember Lines[].Price")]
    [InlineData(typeof(Unsigned), true, "MovedMember Lines[].Price")]
    public void Another_build_finds_the_nested_members_that_it_lacks(Type line, bool isBinary, string expected)
    {
        var marks = new BuildMarks(typeof(Cart<Line>), version: 0, isBinary).AddTo(None, []);
        var other = new BuildMarks(typeof(Cart<>).MakeGenericType(line), version: 0, isBinary);

        var holds = other.FindHolds(other.AddTo(marks, []));

        Assert.Equal(expected, string.Join(", ", holds.Select(static hold => $"{hold.Cause} {hold.Member}")));
    }

    [Fact]
    public void A_binary_member_may_keep_its_id_and_leave_its_name_to_a_new_one() =>
        Assert.Null(new MemberPaths(isBinary: true).FindGap(typeof(Repriced), "Price#0"));

    [Theory]
    [InlineData("Price#0")]
    [InlineData("Discount#1")]
    public void An_id_that_another_member_has_taken_is_no_rename(string stored) => Assert.Equal(
        HoldCause.MovedMember, new MemberPaths(isBinary: true).FindGap(typeof(Renumbered), stored)?.Hold.Cause);

    [Theory]
    [InlineData(6, "")]
    [InlineData(5, "Total")]
    public void A_stored_value_that_is_now_computed_is_lost_if_it_differs(int total, string lost)
    {
        var options = new CasPaxosLogConsistencyOptions { GrainStorageSerializer = new PlainJson() };
        var build = new RunningBuild(typeof(Builds), typeof(Line), typeof(Computed), options, Builds.Services);

        var holds = build.FindLosses<Computed>(null!, new BinaryData($$"""{"Count":2,"Total":{{total}}}"""));

        Assert.Equal(lost, string.Concat(holds.Select(static hold => hold.Member)));
    }

    [Fact]
    public void Marks_that_somebody_has_garbled_throw_nothing_and_are_kept()
    {
        string[] pieces = ["Lines", "Next", "Price", ".", "[]", "[", "#", "#0", "p1", " ", "ä"];
        for (var seed = 0; seed < 500; seed++)
        {
            var text = "Gone " + string.Concat(new Random(seed).GetItems(pieces, 8));
            var build = new BuildMarks(typeof(Cart<Line>), version: 0, isBinary: seed % 2 == 0);

            var marks = build.AddTo(None.Add("state", text).Add("snapshot-version", text), []);

            Assert.Contains(build.FindHolds(marks), static hold => hold.Member == "Gone");
        }
    }

    [Fact]
    public void An_event_without_an_effect_counts_once_another_of_its_kind_has_had_one()
    {
        var (effects, made) = (new EventEffects(static _ => Overload.Other, static _ => false), new Provenance());
        var cart = new Cart<Line> { Next = new() { Lines = [new(1, 5)] } };
        cart.Next.Next = cart;

        effects.Apply(SetLine, cart, new Line(1, 5), made);
        Assert.False(Assert.Single(made.UnprovenKinds.Keys).IsProven);

        effects.Apply(SetLine, cart, new Line(1, 6), made);
        Assert.True(Assert.Single(made.UnprovenKinds.Keys).IsProven);

        static void SetLine(Cart<Line> cart, Line line) => cart.Next!.Lines[0] = line;
    }

    internal sealed class Cart<TLine>
    {
        [Id(0)]
        public List<TLine> Lines { get; set; } = [];

        [Id(1)]
        public Cart<TLine>? Next { get; set; }
    }

    [RemovedMembers("Discount")]
    internal sealed class Renumbered
    {
        [Id(0)]
        public int UnitPrice { get; set; }

        [Id(1)]
        public int Price { get; set; }
    }

    internal sealed class Repriced
    {
        [Id(0)]
        public int LegacyPrice { get; set; }

        [Id(1)]
        public decimal Price { get; set; }
    }

    private sealed record Line(int Count, int Price);

    private sealed record Computed(int Count)
    {
        public int Total => 3 * Count;
    }

    private sealed record Shorter(int Count);

    [RemovedMembers("Price")]
    private sealed record Declared(int Count);

    private sealed record Renamed(int Count, long Cost);

    private sealed record KeepsJsonName(int Count, [property: JsonPropertyName("Price")] int Cost);

    private sealed record Swapped(int Price, int Count);

    private sealed record Unsigned(int Count, uint Price);
}
