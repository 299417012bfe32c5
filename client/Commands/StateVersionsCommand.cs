using System.CommandLine;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Client;

/// <summary>Counts the stored grain states by version.</summary>
internal static class StateVersionsCommand
{
    private static readonly Option<string?> GrainType = new("--grain-type")
    {
        Description = "Only this grain type, such as order or OrderGrain.",
        HelpName = "TYPE",
    };

    private static readonly Option<string?> State = new("--state")
    {
        Description = "Only the states with this name.",
        HelpName = "NAME",
    };

    private static readonly Option<string?> KeyPrefix = new("--key-prefix")
    {
        Description = "The KeyPrefix of the grain storage. Default: grains.",
        HelpName = "TEXT",
    };

    private static readonly Option<int?> AtLeast = new("--at-least")
    {
        Description = "Exit code 9 if a state has a lower version than this.",
        HelpName = "N",
    };

    public static Command Create() => CommandLineProgram.Of(
        "state-versions",
        "Counts the stored grain states by their [StateVersion], and changes nothing. Needs --direct. With " +
        "--service-id, only the states of that service. Exit code 3 if there are no such states, and 9 if one cannot " +
        "be read.",
        RunAsync,
        GrainType,
        State,
        KeyPrefix,
        AtLeast);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var least = context.Get(AtLeast) ?? GrainStateRecord.FirstVersion;
        if (least < GrainStateRecord.FirstVersion)
        {
            throw CommandFailedException.Usage($"--at-least is {least}, but must be 1 or more.");
        }

        var storage = (context.Get(KeyPrefix) ?? ReservedKeys.Grains).Trim().TrimEnd('/');
        await using var service = await context.ConnectDirectAsync();
        var census = new VersionCensus(service.Registers, storage)
        {
            Service = GlobalOptions.FindServiceId(context),
            GrainType = context.Get(GrainType)?.Trim(),
            State = context.Get(State)?.Trim(),
        };
        var unreadable = 0L;
        var counts = await census.CountAsync(Skip, context.Token);
        var below = counts.Where(one => one.Version < least).Sum(static one => one.States);
        return context.Finish(
            unreadable + below > 0 ? ExitCodes.Problems : counts is [] ? ExitCodes.Absent : ExitCodes.Applied,
            new { counts, below, unreadable },
            Describe(counts, below, least));

        void Skip(RegisterKey key, string problem)
        {
            unreadable++;
            context.Printer.Note($"The version of {ShellText.Quote(key.Text)} is unknown: {ShellText.Escape(problem)}");
        }
    }

    private static IEnumerable<string> Describe(List<VersionCount> counts, long below, int least)
    {
        if (counts is [])
        {
            return ["There are no such states. Check --grain-type, --state, --key-prefix and --service-id."];
        }

        var table = new TextTable("service", "grain type", "state", "version", "states");
        counts.ForEach(one => table.Add(
            ShellText.Escape(one.Service),
            ShellText.Escape(one.GrainType),
            ShellText.Escape(one.State),
            $"{one.Version}",
            $"{one.States:N0}"));
        return below == 0
            ? table.Lines()
            : [.. table.Lines(), $"States below version {least}: {below:N0}. Keep their upgrades."];
    }
}
