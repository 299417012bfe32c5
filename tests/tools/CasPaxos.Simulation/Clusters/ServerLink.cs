using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>The network between one process and one server.</summary>
internal sealed class ServerLink(ClientWorld world, string process, ModelServer addressed)
{
    /// <summary>After so many seconds at most, a transport gives up on a lost message.</summary>
    private const double TimeoutSeconds = 1;

    private static readonly RegisterKey Hashed = new("link");

    private enum Fault
    {
        None,
        RequestLost,
        RequestLate,
        RequestRepeated,
        AnswerLost,
    }

    public string Process => process;

    /// <summary>The server that the address leads to now.</summary>
    public ModelServer Server => addressed.Route?.Invoke(this) ?? addressed;

    /// <summary>When its connections were opened; null if each call has a new one.</summary>
    public double? PooledSince { get; private init; }

    private double OneWay => Server.Costs.Trip * (0.4 + (0.2 * world.Random.NextDouble()));

    /// <summary>Returns a link whose connections stay open from now on.</summary>
    public ServerLink Pooled() => new(world, process, addressed) { PooledSince = world.Now };

    /// <inheritdoc cref="CallAsync{T}"/>
    public Task CallAsync(string what, Action request, CancellationToken cancellationToken = default) => CallAsync(
        what,
        () =>
        {
            request();
            return true;
        },
        cancellationToken);

    /// <summary>Runs a request on the server: once, twice, after its failure, or never.</summary>
    /// <param name="what">Its name in a trace.</param>
    /// <param name="request">May throw what a store throws. The caller then gets that exception.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<T> CallAsync<T>(string what, Func<T> request, CancellationToken cancellationToken = default)
    {
        var call = new Call<T>(what, request, Server.Opening, new());
        var fault = DrawFault();
        if (Server.IsDown)
        {
            Fail(call, 2 * OneWay, "The connection was refused.", mayHaveTakenEffect: false);
            return call.Answer.Task.WaitAsync(cancellationToken);
        }

        if (fault is Fault.RequestLate or Fault.RequestRepeated)
        {
            world.After(OneWay + (3 * TimeoutSeconds * world.Random.NextDouble()), () => Deliver(call, false));
        }

        if (fault is Fault.None or Fault.RequestRepeated or Fault.AnswerLost)
        {
            world.After(OneWay, () => Deliver(call, isAnswered: fault != Fault.AnswerLost));
        }

        if (fault is not (Fault.None or Fault.RequestRepeated))
        {
            Fail(call, TimeoutSeconds * world.Random.NextDouble(), $"No answer ({fault}).", mayHaveTakenEffect: true);
        }

        return call.Answer.Task.WaitAsync(cancellationToken);
    }

    private Fault DrawFault() => Server.Cuts.GetValueOrDefault(process) is var cut && world.Now < cut.Until
        ? cut.LosesRequests ? Fault.RequestLost : Fault.AnswerLost
        : world.Random.Chance(Server.FaultRate) ? (Fault)world.Random.Between(1, 4) : Fault.None;

    private void Deliver<T>(Call<T> call, bool isAnswered) => Server.Enqueue(() =>
    {
        if (Server.Defer?.Invoke(call.What, () => Deliver(call, isAnswered)) == true)
        {
            return;
        }

        if (call.Opening == Server.Opening)
        {
            var answer = Execute(call);
            world.After(OneWay + Server.AnswerDelay, isAnswered ? answer : static () => { });
        }
        else if (isAnswered)
        {
            Fail(call, OneWay, "The connection was reset.", mayHaveTakenEffect: true);
        }
    });

    /// <returns>Gives the answer to the caller.</returns>
    private Action Execute<T>(Call<T> call)
    {
        world.Hash(Hashed, call.What.Length);
        world.Note("request", call.What, from: process, to: Server.Name);
        try
        {
            var result = call.Request();
            return () =>
            {
                world.Note("reply", call.What, from: Server.Name, to: process);
                call.Answer.SetResult(result);
            };
        }
        catch (Exception refusal) when (refusal is AcceptorUnavailableException or ClusterException)
        {
            return () =>
            {
                world.Note("reply", $"{call.What}: {refusal.Message}", from: Server.Name, to: process);
                call.Answer.SetException(refusal);
            };
        }
    }

    private void Fail<T>(Call<T> call, double seconds, string reason, bool mayHaveTakenEffect) =>
        world.After(seconds, () =>
        {
            world.Note("fault", $"{call.What} of {process} at {Server.Name} fails. {reason}");
            call.Answer.SetException(new AcceptorUnavailableException($"{Server.Name}: {reason}", mayHaveTakenEffect));
        });

    private sealed record Call<T>(string What, Func<T> Request, Guid Opening, TaskCompletionSource<T> Answer);
}
