using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Weighing;

namespace CasPaxos.Tests;

/// <summary>Quorums that count votes (rules W1 to W4).</summary>
public sealed class WeightTests
{
    private static readonly Dictionary<int, string> TwoZones = new() { [0] = "a", [1] = "a", [2] = "b", [3] = "b" };

    [Fact]
    public void The_promises_of_most_slots_are_no_quorum_without_most_votes()
    {
        var configuration = Cluster(1, 3, 1);

        Assert.False(configuration.IsPrepareQuorum(SlotSet.Of([0, 2])));
        Assert.True(configuration.IsPrepareQuorum(SlotSet.Of([1])));
    }

    [Fact]
    public void Every_answer_of_a_half_follows_from_the_sums_of_its_weights()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var weights = Enumerable.Range(0, random.Next(1, 7)).Select(_ => random.Next(60)).Distinct().Order()
                .ToDictionary(slot => slot, _ => random.Next(1, 10));
            var accept = random.Next(weights.Values.Sum()) + 1;
            var prepare = weights.Values.Sum() - random.Next(accept);
            var half = Half.Of(SlotSet.Of(weights.Keys), [.. weights.Values], prepare, accept);
            var sets = Enumerable.Range(0, 1 << weights.Count)
                .Select(bits => weights.Keys.Where((_, place) => ((bits >> place) & 1) == 1).ToList()).ToList();

            half.Check();
            foreach (var set in sets)
            {
                var slots = SlotSet.Of(set.Append(99));
                Assert.Equal(set.Sum(slot => weights[slot]), half.VotesOf(slots));
                Assert.Equal(Meets(accept), half.MeetsEvery(slots, accept));
                Assert.Equal(Meets(accept) && Meets(prepare), half.IsScanQuorum(slots));
                Assert.Equal(
                    sets.Where(left => !left.Except(set).Any() && !half.IsReadQuorum(SlotSet.Of(left)))
                        .Min(left => set.Count - left.Count) - 1,
                    Math.Max(-1, half.MarginOf(slots)));

                bool Meets(int size) =>
                    sets.Where(quorum => quorum.Sum(slot => weights[slot]) >= size)
                        .All(one => one.Intersect(set).Any());
            }
        }
    }

    [Fact]
    public void A_replacement_keeps_weight_and_sizes_and_a_further_slot_has_one_vote()
    {
        var first = Cluster(1, 1, 1, 1).BeginWeighing([3, 1, 2, 1], prepare: 3, accept: 5).Finish(default);

        var replaced = first.BeginChange(new Member(Guid.NewGuid()), removed: 0).Finish(default);
        var added = replaced.BeginChange(new Member(Guid.NewGuid())).Finish(default);
        var removed = added.BeginChange(removed: 2).Finish(default);

        Assert.Equal(("1 2 1 3", 3, 5), Describe(replaced));
        Assert.Equal(("1 1 2 1 3", 5, 5), Describe(added));
        Assert.Equal(("1 1 1 3", 4, 4), Describe(removed));

        static (string, int, int) Describe(Configuration one) =>
            (WeightText.Of(one.Halves[0]), one.PrepareQuorum, one.AcceptQuorum);
    }

    [Fact]
    public void While_the_weights_change_a_decision_needs_the_votes_of_both()
    {
        var joint = Cluster(2, 1, 1, 1).BeginWeighing([1, 1, 2, 1]);

        Assert.False(joint.IsAcceptQuorum(SlotSet.Of([0, 1])) || joint.IsAcceptQuorum(SlotSet.Of([2, 3])));
        Assert.True(joint.IsAcceptQuorum(SlotSet.Of([0, 2])));
        Assert.True(joint.Abort().IsAcceptQuorum(SlotSet.Of([0, 1])));
        Assert.True(joint.Finish(default).IsAcceptQuorum(SlotSet.Of([2, 3])));
    }

    [Fact]
    public void The_format_is_three_exactly_while_a_slot_of_any_team_has_a_weight()
    {
        var teams = MapChanges.Plan(Guid.NewGuid(), Cluster(1, 1, 1, 1, 1, 1).Members, teams: 2);
        var (begun, back) = (Cluster(1, 1, 1).BeginWeighing([2, 1, 1]), Cluster(2, 1, 1).BeginWeighing([1, 1, 1]));
        (Configuration, int)[] cases =
        [
            (Cluster(1, 1, 1), 1), (begun, 3), (begun.Abort(), 1), (back, 3), (back.Finish(default), 1), (teams, 2),
            (teams.Teams[1].BeginWeighing([1, 2, 2]).Finish(default), 3),
            (FirstWeights.Apply(teams, [1, 1, 1, 2, 2, 1]), 3),
        ];

        foreach (var (configuration, format) in cases)
        {
            var bytes = ConfigurationCodec.Encode(new(configuration));
            Assert.StartsWith($"{{\"format\":{format},", Encoding.UTF8.GetString(bytes), StringComparison.Ordinal);
            Assert.Equal(format == 3, Encoding.UTF8.GetString(bytes).Contains("weights", StringComparison.Ordinal));
            Assert.True(ConfigurationCodec.Decode(bytes).Configuration.IsSameAs(configuration));
        }

        Assert.False(Cluster(2, 1, 1).IsSameAs(Cluster(1, 2, 1)));
    }

    [Theory]
    [InlineData(1, new[] { 0 }, 0)]
    [InlineData(0, new[] { 3 }, 0)]
    [InlineData(2, new[] { 3 }, 1)]
    [InlineData(0, new int[0], 1)]
    public void A_store_serves_when_it_and_its_witnesses_have_the_votes_of_a_quorum(int own, int[] heard, int missing)
    {
        var cluster = Cluster(2, 1, 1, 1);

        Assert.Equal(
            missing,
            Openings.CountMissingVotes(
                cluster, cluster.Incarnations[own], heard.Select(one => cluster.Incarnations[one])));
    }

    [Theory]
    [InlineData("1 1 1 1", "yes yes yes yes NO NO", null)]
    [InlineData("2 1 1 2", "yes yes yes yes NO NO", null)]
    [InlineData("2 1 1 1", "yes yes yes yes NO yes", "The zone 'a' can")]
    [InlineData("1 1 1 4", "yes yes yes NO yes NO", "Replica 3 can")]
    public void The_losses_of_slots_and_zones_are_judged(string weights, string survived, string? risk)
    {
        var losses = new Losses(Cluster(WeightText.Parse([weights])).Halves[0], TwoZones);

        Assert.Equal(
            survived,
            string.Join(' ', losses.OfSlots.Concat(losses.OfZones).Select(one => one.IsSurvived ? "yes" : "NO")));
        Assert.Equal(risk, losses.FindRisk()?[..(risk?.Length ?? 0)]);
    }

    [Fact]
    public void One_zone_for_all_is_no_risk_of_the_weights_but_an_unknown_zone_may_be()
    {
        var half = Cluster(2, 1, 1, 1).Halves[0];

        Assert.Null(new Losses(half, TwoZones.ToDictionary(one => one.Key, _ => "a")).FindRisk());
        Assert.Contains(
            "Replica 1 has not told its zone",
            new Losses(half, TwoZones.Where(one => one.Key != 1).ToDictionary()).FindRisk(),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Weights_are_read_however_they_are_separated_and_any_other_text_is_named()
    {
        string[] separators = [" ", ",", ", ", ";", "\t", "\u00a0", " ,\r\n"];
        string[] wrong = ["0", "10", "-1", "1.5", "two", "99999999999", "\u0663", "+2"];
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            int[] weights = [.. Enumerable.Range(0, random.Next(1, 10)).Select(_ => random.Next(1, 10))];
            var words = weights.Select(weight => $"{weight}{random.GetItems(separators, 1)[0]}")
                .Chunk(random.Next(1, 5)).Select(chunk => string.Concat(chunk)).ToList();

            Assert.Equal(weights, WeightText.Parse(words));
            words.Insert(random.Next(words.Count + 1), wrong[seed % wrong.Length]);
            Assert.Contains(
                $"'{wrong[seed % wrong.Length]}', but must be a whole number from 1 to 9",
                Assert.Throws<FormatException>(() => WeightText.Parse(words)).Message,
                StringComparison.Ordinal);
        }
    }

    private static Configuration Cluster(params int[] weights) => FirstWeights.Apply(
        Configuration.Majority(Guid.Empty, 1, weights.Select((_, slot) => new Guid(slot + 1, 0, 0, new byte[8]))),
        weights);
}
