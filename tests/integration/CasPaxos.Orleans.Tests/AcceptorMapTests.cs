using System.Net;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Placement;

namespace CasPaxos.Orleans.Tests;

/// <summary>On which silos the acceptors belong (trap T-O6).</summary>
public sealed class AcceptorMapTests
{
    private const AcceptorPlacementPolicy Preferred = AcceptorPlacementPolicy.Preferred;
    private const AcceptorPlacementPolicy Strict = AcceptorPlacementPolicy.Strict;

    [Fact]
    public void A_team_is_swept_by_its_first_silo()
    {
        LabelledSilo[] silos = [Silo(1, 0), Silo(2, 5), Silo(3, 4), Silo(4, null)];
        var team = SlotSet.Of([3, 4, 5]);

        Assert.Equal(silos[2].Address, AcceptorMap.FindTeamCaretaker(team, silos));
        Assert.Null(AcceptorMap.FindTeamCaretaker(team, [silos[0], silos[3]]));
    }

    [Fact]
    public void A_database_that_has_joined_takes_the_label_of_the_one_that_the_options_still_name()
    {
        string?[] members = [null, "db:b", "db:c", "db:d"];

        Assert.Equal([new("0", 3)], SlotLabels.FindSuccessors(["db:a", "db:b", "db:c"], members));
        Assert.Empty(SlotLabels.FindSuccessors(["db:d", "db:b", "db:c"], members));
        Assert.Empty(SlotLabels.FindSuccessors(["db:b", "db:c"], members));
        Assert.Empty(SlotLabels.FindSuccessors(["http://a", "db:b", "db:c"], members));
    }

    [Theory]
    [InlineData(Preferred)]
    [InlineData(Strict)]
    public void An_acceptor_belongs_on_a_silo_of_its_slot(AcceptorPlacementPolicy policy)
    {
        LabelledSilo[] silos = [Silo(1, 0), Silo(2, 1), Silo(3, 1), Silo(4, 2), Silo(5, null)];

        for (var slot = 0; slot < 3; slot++)
        {
            for (var stripe = 0; stripe < 20; stripe++)
            {
                var place = AcceptorMap.Place(new AcceptorAddress(slot, stripe), SlotSet.First(3), policy, silos);

                Assert.Equal(slot, silos.Single(silo => silo.Address.Equals(place)).Slot);
            }
        }
    }

    [Fact]
    public void Several_silos_of_a_slot_share_its_shards()
    {
        LabelledSilo[] silos = [Silo(1, 0), Silo(2, 0), Silo(3, 0)];

        var used = Enumerable.Range(0, 64).Select(
            stripe => AcceptorMap.Place(new AcceptorAddress(0, stripe), SlotSet.First(1), Strict, silos)).Distinct();

        Assert.Equal(3, used.Count());
    }

    [Fact]
    public void Without_a_silo_of_its_slot_it_is_nowhere_when_placement_is_strict()
    {
        LabelledSilo[] silos = [Silo(1, 0), Silo(2, 1), Silo(3, null)];

        Assert.Null(AcceptorMap.Place(new AcceptorAddress(2, 0), SlotSet.First(3), Strict, silos));
    }

    [Fact]
    public void Without_a_silo_of_its_slot_it_goes_to_one_that_no_other_slot_has_while_there_is_one()
    {
        LabelledSilo[] silos = [Silo(1, 0), Silo(2, null), Silo(3, null), Silo(4, null)];

        for (var stripe = 0; stripe < 20; stripe++)
        {
            var places = Enumerable.Range(0, 3)
                .Select(slot => new AcceptorAddress(slot, stripe))
                .Select(address => AcceptorMap.Place(address, SlotSet.First(3), Preferred, silos))
                .ToList();

            Assert.Equal(3, places.Distinct().Count());
            Assert.DoesNotContain(null, places);
        }
    }

    [Fact]
    public void With_too_few_silos_they_are_shared()
    {
        LabelledSilo[] silos = [Silo(1, 0)];

        Assert.All(
            Enumerable.Range(0, 3),
            slot => Assert.Equal(
                silos[0].Address, AcceptorMap.Place(new AcceptorAddress(slot, 0), SlotSet.First(3), Preferred, silos)));
        Assert.Null(AcceptorMap.Place(new AcceptorAddress(0, 0), SlotSet.First(3), Preferred, []));
    }

    [Fact]
    public void Every_silo_computes_the_same_in_whatever_order_it_knows_the_others()
    {
        var silos = Enumerable.Range(1, 12).Select(i => Silo(i, i % 4 == 0 ? null : i % 3)).ToArray();
        var acceptors = Enumerable.Range(0, 5).SelectMany(
            slot => Enumerable.Range(0, 8).Select(stripe => new AcceptorAddress(slot, stripe))).ToList();
        var five = SlotSet.First(5);
        var expected = acceptors.ConvertAll(acceptor => AcceptorMap.Place(acceptor, five, Preferred, silos));

        for (var seed = 0; seed < 50; seed++)
        {
            new Random(seed).Shuffle(silos);

            Assert.Equal(
                expected, acceptors.ConvertAll(acceptor => AcceptorMap.Place(acceptor, five, Preferred, silos)));
        }
    }

    [Fact]
    public void A_silo_that_goes_moves_only_its_own_acceptors()
    {
        LabelledSilo[] silos = [.. Enumerable.Range(1, 6).Select(i => Silo(i, 0))];
        var gone = silos[3].Address;

        for (var stripe = 0; stripe < 64; stripe++)
        {
            var acceptor = new AcceptorAddress(0, stripe);
            var before = AcceptorMap.Place(acceptor, SlotSet.First(1), Strict, silos)!;
            var after = AcceptorMap.Place(
                acceptor, SlotSet.First(1), Strict, [.. silos.Where(silo => !silo.Address.Equals(gone))]);

            Assert.True(before.Equals(gone) || before.Equals(after));
        }
    }

    [Theory]
    [InlineData(null, null, null)]
    [InlineData(0, 1, 2)]
    [InlineData(3, 1, 2)]
    [InlineData(3, null, null)]
    public void During_a_replacement_no_silo_has_two_slots_of_one_half(int? first, int? second, int? third)
    {
        LabelledSilo[] silos = [Silo(1, first), Silo(2, second), Silo(3, third)];

        for (var stripe = 0; stripe < 20; stripe++)
        {
            var places = Enumerable.Range(0, 4).Select(slot => AcceptorMap.Place(
                new AcceptorAddress(slot, stripe), new SlotSet(0b0111), new SlotSet(0b1110), Preferred, silos))
            .ToList();

            Assert.Distinct(places[..3]);
            Assert.Distinct(places[1..]);
        }
    }

    private static LabelledSilo Silo(int number, int? slot) =>
        new(SiloAddress.New(new IPEndPoint(IPAddress.Loopback, 1000 + number), number), slot);
}
