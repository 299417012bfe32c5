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
    /// <summary>A visitor must be allowed to read all of these.</summary>
    public static readonly string[] Prefixes =
        [StoredKinds.Queues.Prefix, StoredKinds.DeadLetters.Prefix, StoredKinds.StuckConsumers.Prefix];

    public static Html MoveForm(Visit visit)
    {
        const string Loss = "Accept that a move forward drops the consumer's events in between";
        return Form(visit, $"move{visit.Context.Request.QueryString}", H($"""
            {Input(visit, $"Position: an index, {StuckCatalog.Oldest} or {StuckCatalog.End}", "position")}
            {Checkbox(Loss, "loss", visit.Field("loss") is not "")}<button>Move</button>
            """));
    }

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
        visit.Caller.Demand(AccessRights.Write, RightOf(provider));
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
            ("Stream", Name(stuck.Stream)),
            ("Consumer", Name(stuck.Consumer)),
            ("Since", $"{stuck.Since:u}"),
            ("Position", stuck.Position),
            ("Error", stuck.Error),
            ("Request", stuck.Request));
        var skip = Form(visit, UrlOf("skip", name), H($"""
            <p>The event becomes a dead letter, and the consumer gets the next one.</p><button>Skip the event</button>
            """));
        var forms = MayChange(visit, name.Queue.Provider) && stuck.Request is null
            ? H($"<h2>Skip</h2>{skip}<h2>Move</h2>{MoveForm(visit)}")
            : null;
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

    private static string RightOf(ProviderName provider) => $"streams/{provider.Name}/";

    private static bool MayChange(Visit visit, ProviderName provider) =>
        visit.IsAdmin && visit.Caller.May(AccessRights.Write, RightOf(provider));

    private static StuckName NameIn(Visit visit) =>
        StuckName.Parse(new ProviderName(visit.Query("service"), visit.Query("provider")), visit.Query("id"));

    private static string UrlOf(string page, StuckName name) => Url(
        page, ("service", name.Queue.Provider.ServiceId), ("provider", name.Queue.Provider.Name), ("id", name.Id));

    private static InvalidOperationException NotStuck(StuckName name) => new($"Consumer {name.Id} is no longer stuck.");

    private static object?[] DescribeStuck(StoredStuck stuck) =>
    [
        stuck.Name.Queue.Provider.Name, Link(stuck.Name.Id, UrlOf("consumer", stuck.Name)), $"{stuck.Since:u}",
        stuck.Position, Name(stuck.Stream), Name(stuck.Consumer), stuck.Error, stuck.Request,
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
            : MayChange(visit, provider) ? Form(visit, url, H($"<button>Resend</button>"))
            : null;
        return
        [
            provider.Name, letter.Id, $"{letter.Time:u}", Name(letter.Stream), Name(letter.Consumer), letter.Error,
            action,
        ];
    }

    private Task<IResult> RequestAsync(
        Visit visit, string command, Func<StuckCatalog, StuckName, Task<ConsumerRequest?>> store) =>
        WithCatalogAsync(visit, async catalog =>
        {
            var name = NameIn(visit);
            visit.Caller.Demand(AccessRights.Write, RightOf(name.Queue.Provider));
            audit.BeganJob(visit.Caller, $"streams {command} {name.Id} --provider {name.Queue.Provider.Name}");
            return await store(catalog.Stuck, name) is null
                ? throw NotStuck(name)
                : Results.Redirect($"{visit.Root}/streams");
        });

    private async Task<IResult> WithCatalogAsync(Visit visit, Func<StreamCatalog, Task<IResult>> answer)
    {
        Array.ForEach(Prefixes, prefix => visitor.DemandRead(visit, prefix));
        await using var logs = new LogClient(registers, LogView.Patience);
        return await answer(new StreamCatalog(logs));
    }
}
