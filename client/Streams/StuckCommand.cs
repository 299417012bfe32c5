using System.CommandLine;
using CasPaxos.Orleans.Streaming;

namespace CasPaxos.Client;

/// <summary>Lists the stuck consumers of streams, and has their events skipped or their positions moved.</summary>
internal static class StuckCommand
{
    private static readonly Argument<string> Id = new("ID")
    {
        Description = "A consumer, as 'caspaxos streams stuck' names it.",
    };

    private static readonly Option<string> To = new("--to")
    {
        Description = $"The position of the next event: an index, '{StuckCatalog.Oldest}' or '{StuckCatalog.End}'.",
        HelpName = "POSITION",
        Required = true,
    };

    private static readonly Option<bool> AcceptLoss = new("--accept-loss")
    {
        Description = "Allows a move forward. The consumer never gets the events in between.",
    };

    public static Command List() => CommandLineProgram.Of(
        "stuck",
        "Lists the consumers that fail or do not answer, since when and why.",
        context => LogCommand.RunAsync(context, (_, logs) => ListAsync(context, new StreamCatalog(logs))),
        StreamsCommand.Filters);

    public static Command Skip() => CommandLineProgram.Of(
        "skip",
        "Makes a dead letter of the event at which a consumer is stuck, so that it gets the next one.",
        context => RequestAsync(context, (catalog, name) => catalog.SkipAsync(name, context.Token)),
        [.. StreamsCommand.Filters, Id]);

    public static Command Move() => CommandLineProgram.Of(
        "move",
        "Has a stuck consumer continue at an earlier or later position.",
        async context =>
        {
            StuckCatalog.CheckPosition(context.Get(To)!);
            return await RequestAsync(
                context,
                (catalog, name) => catalog.MoveAsync(name, context.Get(To)!, context.Get(AcceptLoss), context.Token));
        },
        [.. StreamsCommand.Filters, Id, To, AcceptLoss]);

    private static async Task<int> ListAsync(CommandContext context, StreamCatalog catalog)
    {
        var all = new List<StoredStuck>();
        foreach (var provider in await StreamsCommand.FindProvidersAsync(context, catalog))
        {
            all.AddRange(await catalog.Stuck.ListAsync(provider, context.Token).ToListAsync(context.Token));
        }

        var consumers = all.OrderBy(static stuck => stuck.Since).Select(static stuck => new
        {
            service = stuck.Name.Queue.Provider.ServiceId,
            provider = stuck.Name.Queue.Provider.Name,
            id = stuck.Name.Id,
            since = stuck.Since,
            position = stuck.Position,
            stream = stuck.Stream,
            consumer = stuck.Consumer,
            error = stuck.Error,
            request = stuck.Request?.ToString(),
        }).ToList();
        var table = new TextTable("PROVIDER", "ID", "SINCE", "POSITION", "STREAM", "CONSUMER", "ERROR");
        consumers.ForEach(row => table.Add(Array.ConvertAll(
            [
                row.provider, row.id, $"{row.since:u}", $"{row.position}", row.stream, row.consumer,
                row.request is null ? row.error : $"(requested: {row.request}) {row.error}",
            ],
            static (string text) => ShellText.Escape(text))));
        return context.Finish(ExitCodes.Applied, new { consumers }, table.Lines());
    }

    private static async Task<int> RequestAsync(
        CommandContext context, Func<StuckCatalog, StuckName, Task<ConsumerRequest?>> store)
    {
        _ = StuckName.Parse(default, context.Get(Id)); // A wrong id needs no connection.
        return await LogCommand.RunAsync(context, async (_, logs) =>
        {
            var catalog = new StreamCatalog(logs);
            var name = StuckName.Parse(await StreamsCommand.FindProviderAsync(context, catalog), context.Get(Id));
            try
            {
                var request = await store(catalog.Stuck, name) ?? throw new CommandFailedException(
                    ExitCodes.Absent, $"No stuck consumer has the id {name.Id}. 'caspaxos streams stuck' lists them.");
                return context.Finish(
                    ExitCodes.Applied,
                    new { id = name.Id, request = $"{request}" },
                    [$"Requested for consumer {name.Id}: {request}. This replaces the next attempt to deliver."]);
            }
            catch (InvalidOperationException refusal) when (refusal.GetType() == typeof(InvalidOperationException))
            {
                throw new CommandFailedException(ExitCodes.Refused, refusal.Message);
            }
        });
    }
}
