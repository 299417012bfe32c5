using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Registers.Tests;

/// <summary>The round trip to the nearest quorum, which the pauses after conflicts follow. In milliseconds.</summary>
public sealed class StripeDistanceTests
{
    [Theory]
    [InlineData(169, 189, 1, 169)]
    [InlineData(22, 1, 189, 22)]
    [InlineData(35, 20, 35, 51)]
    [InlineData(169, 189, 1, 190, 22, 169)]
    public void The_distance_is_that_of_the_last_replica_of_the_nearest_quorum(int distance, params int[] trips)
    {
        var (stripe, view) = Measure(trips);

        Assert.Equal(distance, stripe.DistanceOf(view).TotalMilliseconds);
    }

    [Theory]
    [InlineData(0, 0, 0)] // No replica has answered yet.
    [InlineData(20, 35, 50)]
    public void Replicas_within_50_ms_have_no_distance(params int[] trips)
    {
        var (stripe, view) = Measure(trips);

        Assert.Equal(TimeSpan.Zero, stripe.DistanceOf(view));
    }

    [Fact]
    public void A_replica_that_has_failed_does_not_count_until_it_answers_again()
    {
        var (stripe, view) = Measure(1, 22, 189);
        var neighbour = stripe.Find(view, 1)!.Health;

        neighbour.Failed("cut off");
        Assert.Equal(189, stripe.DistanceOf(view).TotalMilliseconds);

        neighbour.Answered();
        Assert.Equal(22, stripe.DistanceOf(view).TotalMilliseconds);
    }

    [Fact]
    public void There_is_no_distance_without_a_quorum()
    {
        var (stripe, view) = Measure(1, 22, 189);

        stripe.Find(view, 0)!.Health.Failed("cut off");
        stripe.Find(view, 1)!.Health.Failed("cut off");

        Assert.Equal(TimeSpan.Zero, stripe.DistanceOf(view));
    }

    [Fact]
    public void A_slow_answer_does_not_raise_the_distance()
    {
        var (stripe, view) = Measure(1, 169, 189);

        Vote(stripe.Find(view, 1)!.Health, trip: 900);

        Assert.Equal(169, stripe.DistanceOf(view).TotalMilliseconds);
    }

    private static (Stripe Stripe, Configuration View) Measure(params int[] trips)
    {
        var view = Configuration.Majority(Guid.NewGuid(), 1, trips.Select(static _ => Guid.NewGuid()));
        var stripe = new Stripe(view, [.. trips.Select(static _ => new Unused())], new(), TimeProvider.System);
        foreach (var queue in stripe.Queues.Where(queue => trips[queue.Slot] > 0))
        {
            Vote(queue.Health, trips[queue.Slot]);
        }

        return (stripe, view);
    }

    private static void Vote(SlotAvailability health, int trip)
    {
        health.Sending();
        health.Ended([new AcceptorReply.Accepted(Ballot.Zero)], TimeSpan.FromMilliseconds(trip));
    }

    private sealed class Unused : IAcceptor
    {
        public Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
