using CasPaxos.Logs;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers;
using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>The lag of the queues of Orleans streams, their stuck consumers, and their dead letters.</summary>
internal sealed class StreamsPage(VisitorRegisters visitor, IRegisterClient registers, AuditLog audit)
{
    private static readonly LogOptions Patience = new() { Timeout = TimeSpan.FromSeconds(5) };

    public Task<IResult> ShowAsync(Visit visit) => WithCatalogAsync(visit, async catalog =>
    {
        var queues = await catalog.ListQueuesAsync(provider: null, visit.Aborted).ToListAsync(visit.Aborted);
        var letters = await catalog.ListLettersAsync(provider: null, visit.Aborted).Take(VisitorRegisters.PageSize)
            .ToListAsync(visit.Aborted);
        var more = letters.Count < VisitorRegisters.PageSize ? null
            : H($"<p>These are the first. {Code("caspaxos streams dead-letters")} lists all.</p>");
        var stuck = await catalog.Stuck.ListAsync(provider: null, visit.Aborted).ToListAsync(visit.Aborted);
        var moreStuck = stuck.Count <= VisitorRegisters.PageSize ? null
            : H($"<p>These have waited longest. {Code("caspaxos streams stuck")} lists all {stuck.Count}.</p>");
        var body = H($"""
            <div id="queues" data-live>{Table(
                "Queues",
                ["Service", "Provider", "Queue", "Lag", "Lag in bytes", "Retained bytes", "Dead letters"],
                queues.Select(DescribeQueue))}</div>
            <div id="stuck" data-live>{Table(
                "Stuck consumers",
                ["Provider", "Id", "Since", "Position", "Stream", "Consumer", "Error", "Request"],
                stuck.OrderBy(static one => one.Since).Take(VisitorRegisters.PageSize).Select(DescribeStuck))}
            {moreStuck}</div>
            <div id="letters" data-live>{Table(
                "Dead letters",
                ["Provider", "Id", "Time", "Stream", "Consumer", "Error", "Action"],
                letters.Select(letter => DescribeLetter(visit, letter)))}{more}</div>
            """);
        return new Page(visit, "Streams", body) { Refresh = (visit.Address, 2000) };
    });

    public Task<IResult> ResendAsync(Visit visit) => WithCatalogAsync(visit, async catalog =>
    {
        var provider = new ProviderName(visit.Query("service"), visit.Query("provider"));
        var letter = LetterName.Parse(provider, visit.Query("id"));
        visit.Caller.Demand(AccessRights.Write, $"streams/{provider.Name}/");
        audit.BeganJob(visit.Caller, $"streams resend {letter.Id} --provider {provider.Name}");
        return await catalog.ResendAsync([letter], visit.Aborted) > 0
            ? Results.Redirect($"{visit.Root}/streams")
            : throw new InvalidOperationException($"The dead letter {letter.Id} no longer exists.");
    });

    /// <summary>Has the forms, since the list replaces its rows while somebody types.</summary>
    public Task<IResult> ShowConsumerAsync(Visit visit) => WithCatalogAsync(visit, async catalog =>
    {
        var name = NameIn(visit);
        var stuck = await catalog.Stuck.FindAsync(name, visit.Aborted) ?? throw NotStuck(name);
        var facts = Facts(
            ("Stream", stuck.Stream),
            ("Consumer", stuck.Consumer),
            ("Since", $"{stuck.Since:u}"),
            ("Position", stuck.Position),
            ("Error", stuck.Error),
            ("Request", stuck.Request));
        var skip = Form(visit, UrlOf("skip", name), H($"""
            <p>The event becomes a dead letter, and the consumer gets the next one.</p><button>Skip the event</button>
            """));
        var move = Form(visit, UrlOf("move", name), H($"""
            {Input($"Position: an index, {StuckCatalog.Oldest} or {StuckCatalog.End}", "position")}
            <label class="check"><input type="checkbox" name="loss" value="accepted">
            Accept that a move forward drops the consumer's events in between</label><button>Move</button>
            """));
        var forms = visit.IsAdmin && stuck.Request is null ? H($"<h2>Skip</h2>{skip}<h2>Move</h2>{move}") : null;
        return new Page(visit, $"Consumer {name.Id}", H($"{facts}{forms}")) { Section = "Streams" };
    });

    public Task<IResult> SkipAsync(Visit visit) =>
        RequestAsync(visit, "skip", (catalog, name) => catalog.SkipAsync(name, visit.Aborted));

    public Task<IResult> MoveAsync(Visit visit)
    {
        var position = visit.Field("position").Trim();
        StuckCatalog.CheckPosition(position);
        return RequestAsync(
            visit,
            $"move --to {position}",
            (catalog, name) => catalog.MoveAsync(name, position, visit.Field("loss") is not "", visit.Aborted));
    }

    private static StuckName NameIn(Visit visit) =>
        StuckName.Parse(new ProviderName(visit.Query("service"), visit.Query("provider")), visit.Query("id"));

    private static string UrlOf(string page, StuckName name) => Url(
        page, ("service", name.Queue.Provider.ServiceId), ("provider", name.Queue.Provider.Name), ("id", name.Id));

    private static InvalidOperationException NotStuck(StuckName name) => new($"Consumer {name.Id} is no longer stuck.");

    private static object?[] DescribeStuck(StoredStuck stuck) =>
    [
        stuck.Name.Queue.Provider.Name, Link(stuck.Name.Id, UrlOf("consumer", stuck.Name)), $"{stuck.Since:u}",
        stuck.Position, stuck.Stream, stuck.Consumer, stuck.Error, stuck.Request,
    ];

    private static object?[] DescribeQueue(StoredQueue queue) =>
    [
        queue.Name.Provider.ServiceId, queue.Name.Provider.Name, queue.Name.Number,
        queue.Lag, queue.LagBytes, queue.RetainedBytes, queue.DeadLetters,
    ];

    private static object?[] DescribeLetter(Visit visit, StoredLetter letter)
    {
        var provider = letter.Name.Queue.Provider;
        var url = Url("resend", ("service", provider.ServiceId), ("provider", provider.Name), ("id", letter.Id));
        object? action = letter.IsToBeResent ? "will be resent"
            : visit.IsAdmin ? Form(visit, url, H($"<button>Resend</button>"))
            : null;
        return [provider.Name, letter.Id, $"{letter.Time:u}", letter.Stream, letter.Consumer, letter.Error, action];
    }

    private Task<IResult> RequestAsync(
        Visit visit, string command, Func<StuckCatalog, StuckName, Task<ConsumerRequest?>> store) =>
        WithCatalogAsync(visit, async catalog =>
        {
            var name = NameIn(visit);
            visit.Caller.Demand(AccessRights.Write, $"streams/{name.Queue.Provider.Name}/");
            audit.BeganJob(visit.Caller, $"streams {command} {name.Id} --provider {name.Queue.Provider.Name}");
            return await store(catalog.Stuck, name) is null
                ? throw NotStuck(name)
                : Results.Redirect($"{visit.Root}/streams");
        });

    private async Task<IResult> WithCatalogAsync(Visit visit, Func<StreamCatalog, Task<IResult>> answer)
    {
        visitor.DemandRead(visit, StoredKinds.Queues.Prefix);
        visitor.DemandRead(visit, StoredKinds.DeadLetters.Prefix);
        visitor.DemandRead(visit, StoredKinds.StuckConsumers.Prefix);
        await using var logs = new LogClient(registers, Patience);
        try
        {
            return await answer(new StreamCatalog(logs));
        }
        catch (LogException failure)
        {
            throw new OrleansException(failure.Message, failure);
        }
    }
}
