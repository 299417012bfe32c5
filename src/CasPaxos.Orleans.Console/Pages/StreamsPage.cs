using CasPaxos.Logs;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers;
using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>The lag of the queues of Orleans streams, and their dead letters.</summary>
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
        var body = H($"""
            <div id="queues" data-live>{Table(
                "Queues",
                ["Service", "Provider", "Queue", "Lag", "Lag in bytes", "Retained bytes", "Dead letters"],
                queues.Select(DescribeQueue))}</div>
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

    private async Task<IResult> WithCatalogAsync(Visit visit, Func<StreamCatalog, Task<IResult>> answer)
    {
        visitor.DemandRead(visit, LogKeys.Prefix + ProviderName.AllQueues);
        visitor.DemandRead(visit, LogKeys.Prefix + ProviderName.AllLetters);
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
