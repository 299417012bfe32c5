using BenchmarkDotNet.Attributes;
using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Bench;

/// <summary>The layers around the rules, with 50 registers at a time. The figures are for one register.</summary>
public class BatchBenchmarks : IReplyTarget
{
    private const int Count = 50;

    private readonly RegisterKey[] _keys = [.. Enumerable.Range(0, Count).Select(Operations.Key)];
    private readonly byte[] _value = Operations.Value(Random.Shared);
    private readonly ProposerId _proposer = new(Guid.NewGuid());
    private readonly AcceptorQueue _queue = new(0, new MemoryAcceptor(), new(), TimeProvider.System);
    private readonly RegisterClient _client = new(
        Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]),
        [new MemoryAcceptor(), new MemoryAcceptor(), new MemoryAcceptor()]);

    private EmbeddedStores? _store;
    private TaskCompletionSource? _answered;
    private long _counter;

    [GlobalSetup(Target = nameof(StoreAsync))]
    public void CreateStore() => _store = EmbeddedStores.CreateAsync(Path.GetTempPath()).GetAwaiter().GetResult();

    [GlobalCleanup(Target = nameof(StoreAsync))]
    public void DeleteStore() => _store!.DisposeAsync().AsTask().GetAwaiter().GetResult();

    [Benchmark(Description = "request: queue and an acceptor in memory", OperationsPerInvoke = Count)]
    public Task QueueAsync()
    {
        _answered = new TaskCompletionSource();
        var accept = NextAccept();
        using var together = BatchScope.Begin();
        for (var i = 0; i < Count; i++)
        {
            _queue.Enqueue(_keys[i], accept, attempt: i, this);
        }

        return _answered.Task;
    }

    [Benchmark(Description = "change: client and three acceptors in memory", OperationsPerInvoke = Count)]
    public Task ClientAsync() =>
        Task.WhenAll(_keys.Select(key => Operations.AppliedAsync(_client.PutAsync(key, _value))));

    [Benchmark(Description = "accept: embedded store, with its sync", OperationsPerInvoke = Count)]
    public Task StoreAsync()
    {
        var accept = NextAccept();
        return _store!.AskAsync(Array.ConvertAll(_keys, key => new AcceptorCall(key, accept)));
    }

    void IReplyTarget.Receive(int slot, long attempt, AcceptorReply reply)
    {
        if (reply is not AcceptorReply.Accepted)
        {
            _answered!.TrySetException(new InvalidOperationException($"The acceptor answered {reply}."));
        }
        else if (attempt == Count - 1)
        {
            _answered!.TrySetResult();
        }
    }

    private AcceptorRequest.Accept NextAccept() => new(1, new Ballot(++_counter, _proposer), _value, Ballot.Zero);
}
