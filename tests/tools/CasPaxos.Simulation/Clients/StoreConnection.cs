using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using Answer = System.Threading.Tasks.TaskCompletionSource<
    System.Collections.Generic.IReadOnlyList<CasPaxos.Acceptors.AcceptorReply>>;

namespace CasPaxos.Simulation.Clients;

/// <summary>The network between one client and one store. It also checks the limits of batches.</summary>
internal sealed class StoreConnection(
    ClientWorld world, string client, ModelledStore store, RegisterClientOptions options) : IAcceptor, IDiskAcceptor
{
    /// <summary>After so many seconds, a transport gives up on a lost message.</summary>
    private const double TimeoutSeconds = 1;

    /// <summary>That of a replica in PostgreSQL.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1.25);

    private readonly LateAnswers _late = new(Patience, LateAnswers.WaitMax);

    private enum Fault
    {
        None,
        RequestLost,
        RequestLate,
        RequestRepeated,
        AnswerLost,
    }

    public bool IsCold => store.Costs.ColdRead > 0;

    public TimeSpan ScanDebt => TimeSpan.Zero;

    private double OneWay => store.Costs.Trip * (0.475 + (0.05 * world.Random.NextDouble()));

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
        store.IsConnectionLost || store.AnswerDelay > Patience.TotalSeconds ? AskLateAsync(batch) : Send(batch);

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        throw new NotSupportedException("Listings are not simulated.");

    /// <summary>Waits as the stores in databases do. A new connection takes four round trips to tell.</summary>
    private async Task<IReadOnlyList<AcceptorReply>> AskLateAsync(IReadOnlyList<AcceptorCall> batch)
    {
        var isLost = store.IsConnectionLost;
        try
        {
            return await _late.WaitAsync(
                isLost ? new Answer().Task : Send(batch),
                async () =>
                {
                    await world.SleepAsync(4 * (store.Costs.Trip + store.AnswerDelay));
                    return isLost;
                });
        }
        catch (TimeoutException)
        {
            store.IsConnectionLost = false;
            throw new AcceptorUnavailableException("No answer in time.", mayHaveTakenEffect: true);
        }
    }

    private Task<IReadOnlyList<AcceptorReply>> Send(IReadOnlyList<AcceptorCall> batch)
    {
        CheckLimits(batch);
        var answer = new Answer();
        var fault = world.Random.Chance(store.FaultRate) ? (Fault)world.Random.Between(1, 4) : Fault.None;
        if (store.IsDown)
        {
            Fail(answer, 2 * OneWay, "The connection was refused.", mayHaveTakenEffect: false);
            return answer.Task;
        }

        if (fault is Fault.RequestLate or Fault.RequestRepeated)
        {
            world.After(OneWay + (3 * TimeoutSeconds * world.Random.NextDouble()), () => Deliver(batch, answer: null));
        }

        if (fault is Fault.None or Fault.RequestRepeated or Fault.AnswerLost)
        {
            world.After(OneWay, () => Deliver(batch, fault == Fault.AnswerLost ? null : answer));
        }

        if (fault is not (Fault.None or Fault.RequestRepeated))
        {
            Fail(answer, TimeoutSeconds * world.Random.NextDouble(), $"No answer ({fault}).", mayHaveTakenEffect: true);
        }

        return answer.Task;
    }

    private void CheckLimits(IReadOnlyList<AcceptorCall> batch)
    {
        var bytes = batch.Sum(static call => (call.Request as AcceptorRequest.Accept)?.Value.Length ?? 0);
        if (batch.Count > options.BatchMax || (batch.Count > 1 && bytes > options.BatchBytesMax))
        {
            world.Violate($"a batch of {batch.Count} requests and {bytes} bytes exceeds its limits");
        }
    }

    /// <param name="batch">The requests.</param>
    /// <param name="answer">Null if nobody gets the answer.</param>
    private void Deliver(IReadOnlyList<AcceptorCall> batch, Answer? answer)
    {
        foreach (var (key, request) in batch)
        {
            var ballot = (request as AcceptorRequest.Prepare)?.Ballot ?? (request as AcceptorRequest.Accept)?.Ballot;
            world.Hash(key, ballot?.Counter ?? 0);
            if (world.Lines is not null)
            {
                world.Note("request", $"{request.GetType().Name} {ballot} of {key}", key, client, store.Name);
            }
        }

        store.Decide(batch, replies =>
        {
            if (answer is not null && replies is null)
            {
                Fail(answer, OneWay, "The connection was reset.", mayHaveTakenEffect: true);
            }
            else if (answer is not null)
            {
                world.After(OneWay + store.AnswerDelay, () => Reply(batch, replies!, answer));
            }
        });
    }

    private void Reply(IReadOnlyList<AcceptorCall> batch, IReadOnlyList<AcceptorReply> replies, Answer answer)
    {
        for (var i = 0; world.Lines is not null && i < batch.Count; i++)
        {
            world.Note("reply", $"{replies[i].GetType().Name} of {batch[i].Key}", batch[i].Key, store.Name, client);
        }

        answer.SetResult(replies);
    }

    private void Fail(Answer answer, double seconds, string reason, bool mayHaveTakenEffect) =>
        world.After(seconds, () =>
        {
            world.Note("fault", $"A batch of {client} for {store.Name} fails. {reason}");
            answer.SetException(new AcceptorUnavailableException(reason, mayHaveTakenEffect));
        });
}
