using System.Runtime.CompilerServices;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>
/// In a lasting overload the newest activations go first, and a burst fails none (rule 24). The store serves two
/// requests a second.
/// </summary>
public sealed class StandingQueueTests
{
    private readonly ManualClock _time = new();
    private readonly List<Call> _calls = [];
    private readonly SteppedAcceptor _store;
    private readonly RegisterClient _client;
    private double _now;

    public StandingQueueTests()
    {
        var cluster = new Cluster(slots: 1);
        _store = new SteppedAcceptor(cluster.Acceptors[0]);
        _client = new RegisterClient(
            cluster.Configuration, [_store], options: new RegisterClientOptions { AttemptsMax = 1 }, time: _time);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(270)]
    public async Task At_three_times_the_capacity_the_store_works_only_for_callers_who_have_not_waited_long(
        int remembered)
    {
        await RememberAsync(remembered);
        await RunAsync(seconds: 25, perStep: 3);
        var later = _now;
        await RunAsync(seconds: 20, perStep: 3);

        var ended = _calls.FindAll(call => call.Ended > later);
        Assert.All(ended, static call => Assert.InRange(
            call.Ended - call.Began ?? 0,
            call.Task.Result is Outcome.Applied ? 0 : 29,
            call.Task.Result is Outcome.Applied ? 2 : 30));
        Assert.Equal(40, ended.Count(static call => call.Task.Result is Outcome.Applied));
        Assert.Contains(ended, static call => call.Task.Result is Outcome.Unavailable refused
            && refused.Reason.StartsWith("The service is overloaded", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Calls_are_normal_again_as_soon_as_the_load_has_fallen()
    {
        await RunAsync(seconds: 25, perStep: 3);
        var before = _calls.Count;

        for (var i = 0; i < 10; i++)
        {
            Activate();
            await RunAsync(seconds: 2, perStep: 0);
        }

        Assert.All(_calls[before..], static call => Assert.InRange(call.Ended - call.Began ?? 30, 0, 1));
        Assert.All(_calls[before..], static call => Assert.IsType<Outcome.Applied>(call.Task.Result));
    }

    [Fact]
    public async Task In_an_overload_a_call_that_was_just_served_can_activate_its_second_grain()
    {
        await RunAsync(seconds: 25, perStep: 3);

        var second = Activate();
        await RunAsync(seconds: 2, perStep: 3);

        Assert.IsType<Outcome.Applied>(second.Task.IsCompleted ? await second.Task : null);
    }

    [Fact]
    public async Task In_an_overload_that_arrives_in_waves_the_latest_wave_is_served()
    {
        for (var wave = 0; wave < 5; wave++)
        {
            await RunAsync(seconds: 1, perStep: 30);
            await RunAsync(seconds: 9, perStep: 0);
        }

        var answered = _calls.FindAll(static call => call is { Ended: > 21, Task.Result: Outcome.Applied });
        Assert.Equal(58, answered.Count);
        Assert.InRange(answered.Count(static call => call.Ended - call.Began <= 11), 50, 58);
    }

    [Fact]
    public async Task In_a_mild_overload_the_store_works_only_for_new_callers_in_the_end()
    {
        for (var i = 0; i < 100; i++)
        {
            Activate();
            await RunAsync(seconds: 1, perStep: 1);
        }

        var answered = _calls.FindAll(static call => call is { Ended: > 70, Task.Result: Outcome.Applied });
        Assert.All(answered, static call => Assert.InRange(call.Ended - call.Began ?? 0, 0, 14));
        Assert.Equal(60, answered.Count);
    }

    [Fact]
    public async Task A_burst_beside_a_steady_load_fails_no_call()
    {
        await RunAsync(seconds: 1, perStep: 19);
        for (var i = 0; i < 40; i++)
        {
            Activate();
            await RunAsync(seconds: 1, perStep: 0);
        }

        await RunAsync(seconds: 2, perStep: 0);

        Assert.All(_calls, static call => Assert.IsType<Outcome.Applied>(call.Ended is null ? null : call.Task.Result));
    }

    [Fact]
    public async Task A_backlog_of_under_fifteen_seconds_is_served_in_order_however_long_it_lasts()
    {
        await RunAsync(seconds: 1, perStep: 13);
        await RunAsync(seconds: 45, perStep: 1);
        await RunAsync(seconds: 14, perStep: 0);

        Assert.All(_calls, static call => Assert.InRange(call.Ended - call.Began ?? 30, 0, 15));
    }

    [Fact]
    public async Task A_caller_who_cancels_fails_no_other_call_of_a_burst()
    {
        using var cancellation = new CancellationTokenSource();
        await RunAsync(seconds: 1, perStep: 20);
        var cancelled = Submit(new Change.Read(), Deadline.PatientArgument, isActivation: true, cancellation.Token);
        await RunAsync(seconds: 1, perStep: 4);
        await RunAsync(seconds: 15, perStep: 0);

        await cancellation.CancelAsync();
        await RunAsync(seconds: 10, perStep: 0);

        _calls.Remove(cancelled);
        Assert.All(_calls, static call => Assert.IsType<Outcome.Applied>(call.Ended is null ? null : call.Task.Result));
    }

    [Theory]
    [InlineData(32, 14, 48)]
    [InlineData(48, 9, 20)]
    public async Task A_second_burst_that_can_be_served_in_time_fails_no_call(int first, int pause, int second)
    {
        await RunAsync(seconds: 1, perStep: first / 2);
        await RunAsync(pause, perStep: 0);
        await RunAsync(seconds: 1, perStep: second / 2);
        await RunAsync(seconds: 26, perStep: 0);

        Assert.All(_calls, static call => Assert.IsType<Outcome.Applied>(call.Ended is null ? null : call.Task.Result));
    }

    [Fact]
    public async Task A_mild_surge_that_ends_in_time_fails_no_call()
    {
        for (var i = 0; i < 15; i++)
        {
            Activate();
            await RunAsync(seconds: 2, perStep: 1);
        }

        await RunAsync(seconds: 10, perStep: 1);
        await RunAsync(seconds: 10, perStep: 0);

        Assert.All(_calls, static call => Assert.IsType<Outcome.Applied>(call.Ended is null ? null : call.Task.Result));
    }

    [Fact]
    public async Task A_burst_after_an_overload_fails_no_call()
    {
        await RunAsync(seconds: 25, perStep: 3);
        await RunAsync(seconds: 30, perStep: 0);
        var before = _calls.Count;

        await RunAsync(seconds: 1, perStep: 15);
        await RunAsync(seconds: 15, perStep: 0);

        Assert.All(
            _calls[before..],
            static call => Assert.IsType<Outcome.Applied>(call.Ended is null ? null : call.Task.Result));
    }

    [Fact]
    public async Task A_burst_that_takes_over_twenty_seconds_fails_no_call_of_its_own_nor_of_others()
    {
        for (var i = 0; i < 40; i++)
        {
            Activate();
        }

        for (var i = 0; i < 7; i++)
        {
            await RunAsync(seconds: 3, perStep: 0);
            Activate();
        }

        await RunAsync(seconds: 4, perStep: 0);

        Assert.All(_calls, static call => Assert.IsType<Outcome.Applied>(call.Ended is null ? null : call.Task.Result));
    }

    [Fact]
    public async Task The_write_of_an_active_grain_passes_a_standing_queue_even_if_its_proposer_was_forgotten()
    {
        await RunAsync(seconds: 6, perStep: 3);

        var write = Submit(new Change.Put(new byte[1]), Deadline.PatientArgument);
        await RunAsync(seconds: 5, perStep: 3); // Eight turns, and its own two rounds.

        Assert.IsType<Outcome.Applied>(write.Task.IsCompleted ? await write.Task : null);
    }

    [Fact]
    public async Task A_burst_whose_calls_activate_three_grains_in_turn_fails_no_call()
    {
        const int calls = 18;
        while (_now < 28)
        {
            while (_calls.Count < Math.Min(3 * calls, calls + _calls.Count(static call => call.Ended is not null)))
            {
                Activate();
            }

            await RunAsync(seconds: 1, perStep: 0);
        }

        Assert.Equal(3 * calls, _calls.Count(static call => call is { Ended: not null, Task.Result: Outcome.Applied }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_read_with_a_timeout_of_its_own_or_of_no_activation_keeps_its_place(bool isActivation)
    {
        await RunAsync(seconds: 25, perStep: 3);

        var read = Submit(new Change.Read(), isActivation ? Deadline.BusyMax : Deadline.PatientArgument, isActivation);
        await RunAsync(seconds: 10, perStep: 3);

        Assert.IsType<Outcome.Applied>(read.Task.IsCompleted ? await read.Task : null);
    }

    [Fact]
    public async Task A_registration_in_a_directory_is_shed_while_its_write_could_still_end()
    {
        await RunAsync(seconds: 60, perStep: 1); // The client learns how long an attempt takes.
        var create = new Change.Create(new byte[1]);
        for (var i = 0; i < 80; i++)
        {
            Submit(create, Deadline.PatientArgument, isActivation: true);
        }

        var registration = Submit(create, Deadline.PatientArgument, isActivation: true);
        await RunAsync(seconds: 30, perStep: 0);

        Assert.Equal(Deadline.Overload, Assert.IsType<Outcome.Unavailable>(await registration.Task).Reason);
        Assert.InRange(registration.Ended - registration.Began ?? 0, 25, 28.5);
    }

    private static RegisterKey KeyOf(int call) => new($"grain {call}");

    /// <summary>Lets the client remember the registers of the next calls, as it does after a deactivation.</summary>
    private async Task RememberAsync(int calls)
    {
        _store.IsFast = true;
        for (var i = 0; i < 2 * calls; i++)
        {
            var put = RegisterClient.NewOperation(new Change.Put(new byte[1]));
            Assert.IsType<Outcome.Applied>(await _client.ExecuteAsync(KeyOf(i / 2), put, Deadline.BusyMax));
        }

        _store.IsFast = false;
    }

    private Call Activate() => Submit(new Change.Read(), Deadline.PatientArgument, isActivation: true);

    private Call Submit(
        Change change, TimeSpan timeout, bool isActivation = false, CancellationToken cancellationToken = default)
    {
        var key = KeyOf(_calls.Count);
        var operation = RegisterClient.NewOperation(change) with { IsSoleWriter = true, IsActivation = isActivation };
        _calls.Add(new Call(key, _client.ExecuteAsync(key, operation, timeout, cancellationToken), _now));
        return _calls[^1];
    }

    private async Task RunAsync(int seconds, int perStep)
    {
        for (var step = 0; step < 2 * seconds; step++)
        {
            for (var i = 0; i < perStep; i++)
            {
                Activate();
            }

            await SettleAsync();
            _now += 0.5;
            _time.Advance(TimeSpan.FromSeconds(0.5));
            await SettleAsync();
            _store.Answer();
            await SettleAsync();
            _calls.ForEach(call => call.Ended ??= call.Task.IsCompleted ? _now : null);
        }
    }

    /// <summary>Waits until no proposer has mail, and each call has ended or waits for a turn or the store.</summary>
    private async Task SettleAsync()
    {
        for (var began = Environment.TickCount64; !IsSettled(); await Task.Yield())
        {
            Assert.InRange(Environment.TickCount64 - began, 0, 60_000);
        }

        bool IsSettled()
        {
            var open = _calls.FindAll(static call => !call.Task.IsCompleted);
            return open.Count == 0 || (_store.IsAsked
                && open.TrueForAll(call => _client.Hosts.Find(call.Key) is { IsIdle: false } host
                    && !Volatile.Read(ref HasMail(host))));
        }

        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_emptying")]
        static extern ref bool HasMail(ProposerHost host);
    }

    private sealed record Call(RegisterKey Key, Task<Outcome> Task, double Began)
    {
        public double? Ended { get; set; }
    }

    /// <summary>Answers one batch for each call of <see cref="Answer"/>.</summary>
    private sealed class SteppedAcceptor(IAcceptor acceptor) : IAcceptor
    {
        private TaskCompletionSource? _turn;

        /// <summary>True if it answers at once.</summary>
        public bool IsFast { get; set; }

        public bool IsAsked => Volatile.Read(ref _turn) is not null;

        public void Answer() => Interlocked.Exchange(ref _turn, null)?.SetResult();

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            if (!IsFast)
            {
                var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                Volatile.Write(ref _turn, turn);
                await turn.Task;
            }

            return await acceptor.AskAsync(batch, cancellationToken);
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            acceptor.ScanAsync(request, cancellationToken);
    }
}
