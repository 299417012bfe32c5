using System.Threading.Channels;
using CasPaxos.Orleans.Wire;

namespace CasPaxos.Orleans.Tests;

/// <summary>A service grain whose calls a test answers. It answers probes itself.</summary>
/// <param name="silo">The number of the silo.</param>
/// <param name="silos">The number of active silos.</param>
internal sealed class ScriptedSilo(long silo, int silos) : IRegisterServiceGrain
{
    private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();

    public int Probes { get; private set; }

    /// <summary>The index of the first request that was cancelled.</summary>
    public TaskCompletionSource<int> Cancelled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<Call> NextCallAsync() => _calls.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1));

    public Task<AnswersMessage> ExecuteAsync(Guid batch, RequestMessage[] requests)
    {
        Probes += requests is [] ? 1 : 0;
        return requests is [] ? Task.FromResult(new AnswersMessage(silo, silos, [])) : WaitAsync(requests);
    }

    public Task<AnswersMessage> CollectAsync(Guid batch) => WaitAsync([]);

    public Task CancelAsync(Guid batch, int index) => Task.FromResult(Cancelled.TrySetResult(index));

    public Task<PageMessage> ListAsync(ListQueryMessage query, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<OutcomeMessage> PartAsync(string key, OperationMessage operation, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task<PageMessage> ListPartsAsync(ListQueryMessage query, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task<string?> FindPartRefusalAsync(CancellationToken stop) => throw new NotSupportedException();

    public Task<WatchAnswer> WatchAsync(WatchRequest request) => throw new NotSupportedException();

    public Task<byte[]> OverviewAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<byte[]> SurveyAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<string?> ProbeAsync(string address, CancellationToken stop) => throw new NotSupportedException();

    public Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    private async Task<AnswersMessage> WaitAsync(RequestMessage[] requests)
    {
        var call = new Call(requests);
        _calls.Writer.TryWrite(call);
        return new AnswersMessage(silo, silos, await call.Task);
    }

    /// <summary>A call that waits for its answers. One that collects has no requests.</summary>
    internal sealed class Call(RequestMessage[] requests) : TaskCompletionSource<AnswerMessage[]>
    {
        public string[] Keys => Array.ConvertAll(requests, request => request.Key);

        /// <summary>Answers requests. The reason of each outcome is the index of its request.</summary>
        public void Answer(params int[] indexes) => SetResult(Array.ConvertAll(
            indexes, index => new AnswerMessage(index, new OutcomeMessage { Reason = $"{index}" })));
    }
}
