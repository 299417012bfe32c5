using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>Runs one real operation, and draws its messages.</summary>
internal sealed class OperationPage(VisitorRegisters registers)
{
    private const string Caller = "You";
    private const string Proposer = "Proposer";

    /// <summary>
    /// Each trace has its own proposer, which no admission limits, and which can outbid real writers.
    /// </summary>
    private const int TracesMax = 2;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>How long the page waits for slots that the operation did not need.</summary>
    private static readonly TimeSpan StragglersMax = TimeSpan.FromSeconds(2);

    private int _running;

    public async Task<IResult> ReadAsync(Visit visit)
    {
        if (visit.Query("key") is "")
        {
            return Show(visit, result: null);
        }

        registers.DemandRead(visit, visit.Key.Text);
        var steps = new ConcurrentQueue<Step>();
        var outcome = await TraceAsync(visit.Key, new(new OperationId(Guid.NewGuid()), new Change.Read()), steps);
        return Show(visit, Draw(outcome, steps));
    }

    public async Task<IResult> ConfirmPutAsync(Visit visit)
    {
        registers.DemandWrite(visit, visit.Key);
        var value = EditPage.ReadValue(visit);
        registers.Client.Catalog.Validate(new Change.Put(value));
        var state = await registers.ReadAsync(visit);
        var buttons = H($"""
            <button>{(state.Exists ? $"Overwrite version {state.ETag.Version}" : "Create")}</button>
            {Link("Cancel", "operation")}
            """);
        var body = EditPage.Confirmation(visit, "put", state, value, buttons);
        return EditPage.Frame(visit, "Put", body) with { Section = "Operation" };
    }

    /// <summary>The put needs the state that was confirmed, so a reload of its result writes nothing.</summary>
    public async Task<IResult> PutAsync(Visit visit)
    {
        var (key, steps) = (visit.Key, new ConcurrentQueue<Step>());
        var put = new Change.CompareAndSwap(EditPage.Expected(visit), EditPage.ReadValue(visit));
        var outcome = await registers.ChangeAsync(visit, key, put, operation => TraceAsync(key, operation, steps));
        return Show(visit, Draw(outcome, steps));
    }

    public static Html Forms(Visit visit)
    {
        // The confirmation of a put sends its value as base64, so only the form itself is filled again.
        var value = visit.Page is "put" ? SearchInput("New value", "value", "") : Input(visit, "New value", "value");
        var put = Form(visit, "operation", H($"{Input(visit, "Key to overwrite", "key")}{value}<button>Put</button>"));
        var mayPut = visit.IsAdmin && visit.Caller.Grants.Any(static grant => grant.Rights.HasFlag(AccessRights.Write));
        return H($"""
            <div class="cards"><form action="operation" class="card">
            {SearchInput("Key to read", "key", visit.Query("key"))}<button>Read</button></form>
            {(mayPut ? H($"""<div class="card">{put}</div>""") : null)}</div>
            """);
    }

    private static Page Show(Visit visit, Html? result) => new(visit, "Operation", H($"""
        <p class="hint">The operation is real, and has a new proposer. So a put needs two rounds here.
        An application's further changes of a register need only the second.</p>{Forms(visit)}{result}
        """));

    private static Html Draw(Outcome outcome, IEnumerable<Step> recorded)
    {
        var steps = recorded.OrderBy(static step => step.Milliseconds).ToList();
        List<string> lanes = [.. new[] { Caller, Proposer }.Union(steps.Select(static step => step.To!).Order())];
        return H($"{EditPage.Describe(outcome)}{SequenceDiagram.Draw("Messages", lanes, steps)}");
    }

    private async Task<Outcome> TraceAsync(RegisterKey key, Operation operation, ConcurrentQueue<Step> steps)
    {
        try
        {
            return Interlocked.Increment(ref _running) <= TracesMax ? await RunAsync(key, operation, steps)
                : new Outcome.Unavailable($"This silo already traces {TracesMax} operations. Try again.");
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    private async Task<Outcome> RunAsync(RegisterKey key, Operation operation, ConcurrentQueue<Step> steps)
    {
        var (sole, clock) = (registers.Client.Slots.NewSoleOperation(key), Stopwatch.StartNew());
        var sent = new ConcurrentDictionary<(int Slot, long Attempt), (TimeSpan At, TaskCompletionSource Answered)>();
        sole.MaySend = send =>
        {
            Add("request", Describe(send.Request), Proposer, $"Replica {send.Slot}");
            return sent.TryAdd(
                (send.Slot, send.Attempt), (clock.Elapsed, new(TaskCreationOptions.RunContinuationsAsynchronously)));
        };
        sole.Replied = (slot, attempt, reply) =>
        {
            var ((at, answered), (kind, text)) = (sent[(slot, attempt)], Describe(reply));
            var took = (clock.Elapsed - at).TotalMilliseconds.ToString("0.00", CultureInfo.InvariantCulture);
            Add(kind, $"{text} ({took} ms)", $"Replica {slot}", Proposer);
            answered.TrySetResult();
        };
        Add("request", $"{(operation.Change.IsRead ? "read" : "put")} {Name(key.Text)}", Caller, Proposer);
        var outcome = await sole.RunAsync(operation, Timeout);
        Add(outcome is Outcome.Applied ? "point" : "fault", Registers.Telemetry.OutcomeOf(outcome), Proposer, Caller);
        await Task.WhenAll(sent.Values.Select(static request => request.Answered.Task)).WaitAsync(StragglersMax)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return outcome;

        void Add(string kind, string text, string from, string to) =>
            steps.Enqueue(new Step(clock.Elapsed.TotalMilliseconds, kind, text, from, to));
    }

    private static string Describe(AcceptorRequest request) => request switch
    {
        AcceptorRequest.Prepare prepare => $"prepare {prepare.Ballot}",
        AcceptorRequest.Accept accept => $"accept {accept.Ballot}, {accept.Value.Length:N0} bytes",
        _ => "read",
    };

    private static (string Kind, string Text) Describe(AcceptorReply reply) => reply switch
    {
        AcceptorReply.Promised promised => ("reply", $"promised; {Holds(promised.AcceptedBallot)}"),
        AcceptorReply.Report report => ("reply", Holds(report.AcceptedBallot)),
        AcceptorReply.Accepted accepted => ("reply", $"accepted; promises {accepted.Promise}"),
        AcceptorReply.Refused refused => ("fault", $"refused, because of ballot {refused.Winner}"),
        AcceptorReply.Failed failed => ("fault", $"no answer: {failed.Reason}"),
        AcceptorReply.Denied denied => ("fault", $"denied: {denied.Reason}"),
        _ => ("fault", "has another configuration"),
    };

    private static string Holds(Ballot accepted) =>
        accepted.IsZero ? "holds nothing" : $"holds the value of {accepted}";
}
