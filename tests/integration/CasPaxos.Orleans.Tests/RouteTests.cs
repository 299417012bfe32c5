using CasPaxos.Changes;
using CasPaxos.Orleans.Routing;
using CasPaxos.Orleans.Wire;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Orleans.Tests;

/// <summary>A client chooses one silo for each register, and sends the requests for a silo together.</summary>
public sealed class RouteTests
{
    private static readonly GrainRegisterClientOptions Options = new();

    private readonly ManualClock _time = new();
    private readonly ScriptedSilo[] _silos =
        [new(0x5851F42D4C957F2D, 3), new(0x14057B7EF767814F, 3), new(-0x61C8864680B583EB, 3)];

    [Fact]
    public async Task Clients_agree_on_the_silo_of_each_register_and_use_all_silos()
    {
        var (one, other) = (Connect(_silos), Connect([.. _silos.Reverse()]));
        var hashes = Enumerable.Range(0, 3000).Select(key => StableHash.ComputeHash($"key/{key}")).ToList();

        var chosen = await Task.WhenAll(hashes.Select(hash => SiloOfAsync(one.Choose(hash, []))));

        Assert.Equal(chosen, await Task.WhenAll(hashes.Select(hash => SiloOfAsync(other.Choose(hash, [])))));
        Assert.All(_silos, silo => Assert.InRange(chosen.Count(its => its == silo), 850, 1150));
    }

    [Fact]
    public void A_call_tries_each_silo_before_it_repeats_one_unless_it_stays()
    {
        var call = new RegisterRoutes(Connect(_silos), hash: 7);

        var first = call.Next();
        call.Stay();
        Route[] taken = [call.Next(), call.Next(), call.Next()];

        Assert.Same(first, taken[0]);
        Assert.Distinct(taken);
        Assert.Same(first, call.Next());
    }

    [Fact]
    public async Task A_silent_silo_is_avoided_until_it_answers()
    {
        var routes = Connect(_silos);
        var usual = routes.Choose(7, []);
        var silo = await SiloOfAsync(usual);
        var answer = Send(usual, "a");
        var call = await silo.NextCallAsync();
        Assert.Same(usual, routes.Choose(7, []));

        _time.Advance(Options.ResendAfter);
        Assert.NotSame(usual, routes.Choose(7, []));

        call.Answer(0);
        await answer;
        Assert.Same(usual, routes.Choose(7, []));
    }

    [Fact]
    public async Task A_silo_that_tries_for_long_and_fails_is_avoided_for_a_while()
    {
        var routes = Connect(_silos);
        var usual = routes.Choose(7, []);
        var answer = Send(usual, "a");
        var call = await (await SiloOfAsync(usual)).NextCallAsync();

        _time.Advance(Options.ResendAfter);
        call.SetResult([new AnswerMessage(0, new OutcomeMessage { Kind = OutcomeKind.Unavailable })]);
        await answer;
        Assert.NotSame(usual, routes.Choose(7, []));

        _time.Advance(Route.Quarantine);
        Assert.Same(usual, routes.Choose(7, []));
    }

    [Fact]
    public async Task The_answer_to_a_cancelled_request_does_not_lengthen_the_wait_before_a_resend()
    {
        var times = new ResponseTimes(TimeSpan.FromMinutes(1), _time);
        var read = new Operation(new OperationId(Guid.NewGuid()), new Change.Read());
        var sender = new OperationSender(new(Connect([_silos[0]]), 7), new("a"), read, TimeSpan.MaxValue, times, _time);
        using var cancellation = new CancellationTokenSource();
        var outcome = sender.RunAsync(position: null, cancellation.Token);
        var call = await _silos[0].NextCallAsync();

        _time.Advance(TimeSpan.FromSeconds(1));
        await cancellation.CancelAsync();
        call.SetResult([new AnswerMessage(0, new OutcomeMessage { Kind = OutcomeKind.Applied, Final = true })]);

        Assert.IsType<Outcome.Applied>(await outcome);
        Assert.Equal(TimeSpan.Zero, times.Long);
    }

    [Fact]
    public void A_client_that_reaches_only_one_silo_probes_rarely()
    {
        var route = Connect([_silos[0]]).Choose(7, []);

        for (var i = 0; i < 1000; i++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(60));
            route.Probe();
        }

        Assert.InRange(_silos[0].Probes - 1000, 12, 30);
    }

    [Fact]
    public async Task Requests_that_arrive_during_a_call_share_the_next_one_and_late_answers_are_collected()
    {
        var (route, first) = await OccupyAsync();
        var (slow, fast) = (Send(route, "slow"), Send(route, "fast"));

        first.Answer(0);
        var second = await _silos[0].NextCallAsync();
        second.Answer(1);

        Assert.Equal(["slow", "fast"], second.Keys);
        Assert.Equal("1", (await fast).Reason);
        (await _silos[0].NextCallAsync()).Answer(0);
        Assert.Equal("0", (await slow).Reason);
    }

    [Fact]
    public async Task A_call_without_an_answer_does_not_hold_back_the_next_one()
    {
        var (route, _) = await OccupyAsync();
        _ = Send(route, "next");

        var next = _silos[0].NextCallAsync();
        while (!next.IsCompleted)
        {
            _time.Advance(Route.Linger);
            await Task.Delay(1);
        }

        Assert.Equal(["next"], (await next).Keys);
    }

    [Theory]
    [InlineData(0, RequestMessage.BatchMax)]
    [InlineData(RequestMessage.BatchBytes / 2, 2)]
    public async Task A_batch_is_limited_and_the_rest_follows_at_once(int bytes, int most)
    {
        var (route, first) = await OccupyAsync();
        for (var i = 0; i <= most; i++)
        {
            _ = route.SendAsync(new(RequestVerb.Execute, "a", new() { Bytes = new byte[bytes] }), default);
        }

        first.Answer(0);

        Assert.Equal(most, (await _silos[0].NextCallAsync()).Keys.Length);
        Assert.Single((await _silos[0].NextCallAsync()).Keys);
    }

    [Fact]
    public async Task A_cancelled_request_is_not_sent_or_is_cancelled_at_the_silo()
    {
        var (route, first) = await OccupyAsync();
        using var late = new CancellationTokenSource();
        var unsent = Send(route, "unsent", new CancellationToken(canceled: true));
        _ = Send(route, "other");
        var sent = Send(route, "sent", late.Token);

        first.Answer(0);
        var second = await _silos[0].NextCallAsync();
        await late.CancelAsync();

        Assert.Equal(["other", "sent"], second.Keys);
        Assert.Equal(OutcomeKind.Unavailable, (await unsent).Kind);
        Assert.Equal(1, await _silos[0].Cancelled.Task.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.False(sent.IsCompleted); // Only the silo knows its outcome.
    }

    [Theory]
    [InlineData(typeof(ArgumentException))]
    [InlineData(typeof(UnauthorizedAccessException))]
    public async Task A_failure_to_collect_does_not_say_that_a_request_was_refused(Type failure)
    {
        var answer = Send(Connect([_silos[0]]).Choose(7, []), "a");

        (await _silos[0].NextCallAsync()).Answer();
        (await _silos[0].NextCallAsync()).SetException((Exception)Activator.CreateInstance(failure)!);

        await Assert.ThrowsAsync<OrleansException>(() => answer);
    }

    private static Task<OutcomeMessage> Send(Route route, string key, CancellationToken cancellation = default) =>
        route.SendAsync(new RequestMessage(RequestVerb.Locate, key), cancellation);

    private static Task<ScriptedSilo> SiloOfAsync(Route route) =>
        route.AskAsync(static grain => Task.FromResult((ScriptedSilo)grain));

    /// <summary>Makes the routes of a client. New grain keys get the gateways in turn, as in Orleans.</summary>
    private ServiceRoutes Connect(ScriptedSilo[] gateways)
    {
        var next = 0;
        var routes = new ServiceRoutes(_ => gateways[next++ % gateways.Length], Options, _time);
        routes.Choose(0, []).Probe();
        return routes;
    }

    private async Task<(Route Route, ScriptedSilo.Call Call)> OccupyAsync()
    {
        var route = Connect([_silos[0]]).Choose(7, []);
        _ = Send(route, "first");
        return (route, await _silos[0].NextCallAsync());
    }
}
