using System.CommandLine;
using CasPaxos.Orleans.Streaming;

namespace CasPaxos.Client;

/// <summary>Shows the queues of stream providers, and manages their dead letters.</summary>
internal static class StreamsCommand
{
    private static readonly Option<string?> Provider = new("--provider")
    {
        Description = "The name of the stream provider.",
        HelpName = "NAME",
    };

    private static readonly Option<string?> Service = new("--of-service")
    {
        Description = "The ServiceId of the provider, if several services have one with its name.",
        HelpName = "ID",
    };

    private static readonly Option<bool> All = new("--all") { Description = "All dead letters of the provider." };

    private static readonly Argument<string[]> Ids = new("ID")
    {
        Description = "Dead letters, as 'caspaxos streams dead-letters' names them.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    /// <summary>The options that select providers.</summary>
    public static Symbol[] Filters => [Provider, Service];

    public static Command Create() => new(
        "streams", "Shows the lag of Orleans streams, and manages stuck consumers and dead letters. Needs --direct.")
    {
        Of("show", "Shows the lag and the size of each queue.", ShowAsync),
        StuckCommand.List(),
        StuckCommand.Skip(),
        StuckCommand.Move(),
        Of("dead-letters", "Lists the events that could not be delivered.", ListAsync),
        Of(
            "resend",
            "Has dead letters published again, to all subscribers of their streams. The silos do this within seconds.",
            (context, catalog) => ChangeAsync(context, catalog, catalog.ResendAsync, "will be published again"),
            Ids,
            All),
        Of(
            "discard",
            "Deletes dead letters.",
            (context, catalog) => ChangeAsync(context, catalog, catalog.DiscardAsync, "deleted"),
            Ids,
            All),
    };

    public static async Task<List<ProviderName>> FindProvidersAsync(CommandContext context, StreamCatalog catalog) =>
        ProvidersOf(await FindQueuesAsync(context, catalog));

    /// <summary>Returns the one provider that the options select.</summary>
    public static async Task<ProviderName> FindProviderAsync(CommandContext context, StreamCatalog catalog)
    {
        var providers = await FindProvidersAsync(context, catalog);
        return providers.Count == 1 ? providers[0] : throw new CommandFailedException(
            providers.Count == 0 ? ExitCodes.Absent : ExitCodes.Usage,
            $"Name one stream provider with {Provider.Name}, and if needed {Service.Name}. {Describe(providers)}");
    }

    private static Command Of(
        string name, string description, Func<CommandContext, StreamCatalog, Task<int>> body, params Symbol[] more) =>
        CommandLineProgram.Of(
            name,
            description,
            async context =>
            {
                if (more.Length > 0 && context.Get(All) == (IdsOf(context).Length > 0))
                {
                    throw CommandFailedException.Usage("Name either the ids of dead letters, or --all.");
                }

                Array.ForEach(more.Length > 0 ? IdsOf(context) : [], id => LetterName.Parse(default, id));
                return await LogCommand.RunAsync(context, (_, logs) => body(context, new StreamCatalog(logs)));
            },
            [Provider, Service, .. more]);

    private static string[] IdsOf(CommandContext context) => context.Parsed.GetValue(Ids) ?? [];

    private static async Task<List<StoredQueue>> FindQueuesAsync(CommandContext context, StreamCatalog catalog)
    {
        var (name, service) = (context.Get(Provider), context.Get(Service));
        var all = await catalog.ListQueuesAsync(provider: null, context.Token).ToListAsync(context.Token);
        var found = all.FindAll(queue => (name ?? queue.Name.Provider.Name) == queue.Name.Provider.Name
            && (service ?? queue.Name.Provider.ServiceId) == queue.Name.Provider.ServiceId);
        return found.Count > 0 || (name ?? service) is null ? found : throw new CommandFailedException(
            ExitCodes.Absent, $"There is no such stream provider. {Describe(ProvidersOf(all))}");
    }

    private static List<ProviderName> ProvidersOf(List<StoredQueue> queues) =>
        [.. queues.Select(static queue => queue.Name.Provider).Distinct()];

    private static string Describe(List<ProviderName> providers) => providers.Count == 0
        ? "The cluster has none."
        : "The cluster has: " + string.Join(", ", providers.Select(static provider =>
            $"{ShellText.Quote(provider.Name)} of service {ShellText.Quote(provider.ServiceId)}")) + ".";

    private static async Task<int> ShowAsync(CommandContext context, StreamCatalog catalog)
    {
        var queues = (await FindQueuesAsync(context, catalog)).ConvertAll(static queue => new
        {
            service = queue.Name.Provider.ServiceId,
            provider = queue.Name.Provider.Name,
            queue = queue.Name.Number,
            lag = queue.Lag,
            lagBytes = queue.LagBytes,
            retainedBytes = queue.RetainedBytes,
            deadLetters = queue.DeadLetters,
        });
        var table = new TextTable("SERVICE", "PROVIDER", "QUEUE", "LAG", "LAG BYTES", "RETAINED BYTES", "DEAD LETTERS");
        queues.ForEach(row => table.Add(
            ShellText.Escape(row.service),
            ShellText.Escape(row.provider),
            $"{row.queue}",
            $"{row.lag}",
            $"{row.lagBytes}",
            $"{row.retainedBytes}",
            $"{row.deadLetters}"));
        return context.Finish(ExitCodes.Applied, new { queues }, table.Lines());
    }

    private static async Task<int> ListAsync(CommandContext context, StreamCatalog catalog)
    {
        var table = new TextTable("PROVIDER", "ID", "TIME", "BYTES", "STREAM", "CONSUMER", "ERROR");
        var deadLetters = new List<object>();
        foreach (var provider in await FindProvidersAsync(context, catalog))
        {
            await foreach (var letter in catalog.ListLettersAsync(provider, context.Token))
            {
                deadLetters.Add(new
                {
                    service = provider.ServiceId,
                    provider = provider.Name,
                    id = letter.Id,
                    time = letter.Time,
                    bytes = letter.Bytes,
                    stream = letter.Stream,
                    consumer = letter.Consumer,
                    error = letter.Error,
                    resend = letter.IsToBeResent,
                });
                table.Add(Array.ConvertAll(
                    [
                        provider.Name, letter.Id, $"{letter.Time:u}", $"{letter.Bytes}", letter.Stream, letter.Consumer,
                        letter.IsToBeResent ? $"(to be resent) {letter.Error}" : letter.Error,
                    ],
                    static (string text) => ShellText.Escape(text)));
            }
        }

        return context.Finish(ExitCodes.Applied, new { deadLetters }, table.Lines());
    }

    private static async Task<int> ChangeAsync(
        CommandContext context,
        StreamCatalog catalog,
        Func<IReadOnlyList<LetterName>, CancellationToken, Task<int>> change,
        string result)
    {
        var provider = await FindProviderAsync(context, catalog);
        var letters = context.Get(All)
            ? await catalog.ListLettersAsync(provider, context.Token).Select(static letter => letter.Name)
                .ToListAsync(context.Token)
            : [.. IdsOf(context).Select(id => LetterName.Parse(provider, id)).Distinct()];
        var changed = await change(letters, context.Token);
        var absent = letters.Count - changed;
        var rest = absent > 0 ? $", {absent:N0} not found. 'caspaxos streams dead-letters' lists them." : ".";
        return context.Finish(
            absent > 0 && !context.Get(All) ? ExitCodes.Absent : ExitCodes.Applied,
            new { changed, absent },
            [$"Dead letters: {changed:N0} {result}{rest}"]);
    }
}
