using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Clocks;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>Conflicts between proposers while the acceptors are slow (trap T-P13).</summary>
public sealed class ConflictTests
{
    [Fact]
    public async Task Pauses_after_conflicts_grow_with_the_time_that_attempts_take()
    {
        var time = new RecordingTime();
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        var acceptor = new SlowAcceptor(time);
        var options = new RegisterClientOptions
        {
            Timeout = TimeSpan.FromMinutes(10),
            Proposer = new ProposerSettings { PhaseTimeout = TimeSpan.FromHours(1) },
        };
        var client = new RegisterClient(configuration, [acceptor], options: options, time: time);
        for (var i = 0; i < 200; i++)
        {
            await client.GetAsync(new RegisterKey($"r{i}"));
        }

        acceptor.Refuses = true;
        _ = client.PutAsync(new RegisterKey("x"), Bytes("x"));

        // If the client did not measure its attempts, no pause would be above 64 ms. All other timers are shorter, or
        // much longer.
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(50));
            return time.Delays.Any(delay => delay.TotalMilliseconds is > 70 and < 300);
        });
    }

    /// <summary>An acceptor whose answers take 100 ms of the client's time.</summary>
    private sealed class SlowAcceptor(ManualClock time) : IAcceptor
    {
        private readonly MemoryAcceptor _inner = new();

        /// <summary>Refuses every prepare, as if another proposer were always faster.</summary>
        public bool Refuses { get; set; }

        public Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            return Refuses
                ? Task.FromResult<IReadOnlyList<AcceptorReply>>([.. batch.Select(call => Refuse(call.Request))])
                : _inner.AskAsync(batch, cancellationToken);
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            _inner.ScanAsync(request, cancellationToken);

        public Task<Configuration?> ConfigureAsync(
            Configuration configuration, CancellationToken cancellationToken) =>
            _inner.ConfigureAsync(configuration, cancellationToken);

        private static AcceptorReply.Refused Refuse(AcceptorRequest request)
        {
            var ballot = ((AcceptorRequest.Prepare)request).Ballot;
            return new AcceptorReply.Refused(ballot with { Counter = ballot.Counter + 1 }, Ballot.Zero);
        }
    }

    /// <summary>A clock that remembers the delays of all timers.</summary>
    private sealed class RecordingTime : ManualClock
    {
        public ConcurrentBag<TimeSpan> Delays { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new Timer(this, base.CreateTimer(callback, state, dueTime, period));

        private sealed class Timer(RecordingTime time, ITimer timer) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period)
            {
                time.Delays.Add(dueTime);
                return timer.Change(dueTime, period);
            }

            public void Dispose() => timer.Dispose();

            public ValueTask DisposeAsync() => timer.DisposeAsync();
        }
    }
}
