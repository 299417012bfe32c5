using CasPaxos.Changes;
using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Registers;

namespace CasPaxos.Simulation.Coordinating;

/// <summary>The registers of a simulated process. A request that has timed out may still be executed.</summary>
internal sealed class SimulatedClient(SimulatedService service, TimeProvider time, SimulationRandom random)
    : IRegisterClient, IWatchable
{
    private static readonly TimeSpan TimeoutDefault = TimeSpan.FromSeconds(0.4);

    public TimeProvider Time => time;

    /// <summary>True while its requests are lost.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>How much later its requests and its answers arrive, in ticks.</summary>
    public (long Requests, long Answers) Delay { get; set; }

    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        var outcome = await CallAsync<Outcome>(
            answer => service.Execute(key, operation, answer), timeout ?? TimeoutDefault, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
        return outcome ?? new Outcome.Unknown(operation.Id, default, "No answer.");
    }

    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        var listed = new List<ListedRegister>();
        foreach (var key in service.Keys.Where(key => key.Text.StartsWith(query.Prefix, StringComparison.Ordinal)))
        {
            var outcome = await ExecuteAsync(key, new(default, new Change.Read()), timeout: null, cancellationToken);
            var state = (outcome as Outcome.Applied ?? throw ToException(key, outcome)).Current;
            listed.AddRange(state.Exists ? [new ListedRegister(key, state.ETag) { Value = state.Payload }] : []);
        }

        return new RegisterPage(listed, Next: null);
    }

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        throw new InvalidOperationException("Coordination must not use stale reads.");

    public Exception ToException(RegisterKey key, Outcome outcome) => new TimeoutException();

    public WatchSource CreateSource(ProcessContext process) => new Source(
        process, new Subscriptions(process, () => service.Configuration, (_, slot) => [PollOf(slot)]), service, random);

    private NoticePoll PollOf(int slot) => (cursor, filter, waits, stop) => CallAsync<ItemPage<Notice>>(
        answer => service.Poll(slot, cursor, filter, waits, answer), NoticeBoard.Heartbeat + TimeoutDefault, stop);

    private async Task<T?> CallAsync<T>(Action<Action<T>> serve, TimeSpan timeout, CancellationToken stop)
    {
        var (answered, result) = (new Signal(time), default(T));
        if (!IsCutOff)
        {
            service.Transmit(
                () => serve(answer => service.Transmit(() => Take(answer), Delay.Answers)), Delay.Requests);
        }

        await answered.WaitAsync(seen: 0, timeout, stop);
        return result;

        void Take(T answer)
        {
            result = answer;
            answered.Raise();
        }
    }

    private sealed class Source(
        ProcessContext process, Subscriptions subscriptions, SimulatedService service, SimulationRandom random)
        : WatchSource(process)
    {
        private bool _isAttached;

        public override bool HasNotices => service.Bypassing == 0;

        public override async Task<ChosenState?> ReadAsync(RegisterKey key, bool mayWrite, CancellationToken stop) =>
            await Process.ExecuteAsync(key, new Change.Read(), stop) is Outcome.Applied read
                ? new ChosenState(key, read.Current, read.Position!.Value)
                : null;

        public override Task FollowAsync(WatchTarget target, WatchHub hub, CancellationToken until)
        {
            subscriptions.Add(target, hub, until);
            service.Chosen += _isAttached ? null : Tell;
            _isAttached = true;
            return Task.CompletedTask;

            void Tell(ChosenState state)
            {
                if (random.Chance(0.2))
                {
                    hub.TakeState(state);
                }
            }
        }
    }
}
