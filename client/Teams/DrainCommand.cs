using System.CommandLine;
using CasPaxos.Grpc;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Client;

/// <summary>Empties nodes, so that they can be removed.</summary>
internal static class DrainCommand
{
    private static readonly Argument<string[]> Nodes = new("NODE")
    {
        Description = "The addresses of the nodes, as 'caspaxos cluster show' prints them.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private static readonly Option<int[]> Teams =
        new("--team") { Description = "All nodes of this shard. May be repeated." };

    private static readonly Option<bool> Cancel = new("--cancel")
    {
        Description = "Ends all draining. Shards that still exist get their share again, and drained nodes are spares.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "drain",
        "Moves all registers off some nodes, which may then be removed. Spares take their places, or else the " +
        "cluster gets fewer shards. Clients continue to work.",
        RunAsync,
        Nodes,
        Teams,
        Cancel,
        GrowCommand.Rate,
        GrowCommand.Wait,
        GrowCommand.DryRun);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var request = new DrainRequest(ReadNodes(context), context.Get(Teams) ?? []);
        var cancels = context.Get(Cancel);
        if (cancels == (request.Nodes.Count + request.Teams.Count > 0))
        {
            throw CommandFailedException.Usage("Name the nodes, or their --team. Or use --cancel alone.");
        }

        return await GrowCommand.RunWithAsync(context, async (run, report) =>
        {
            var plan = new DrainPlan(run, request);
            if (context.Get(GrowCommand.DryRun))
            {
                var (draining, leaving, lines) = await plan.PreviewAsync();
                return context.Finish(
                    ExitCodes.Applied,
                    new { draining, leaving },
                    [.. lines, "Nothing was changed."]);
            }

            await plan.RunAsync((members, conclusion) =>
            {
                report.Members(members);
                context.Printer.Note(conclusion);
            });
            return ExitCodes.Applied;
        });
    }

    private static List<string> ReadNodes(CommandContext context) =>
    [
        .. (context.Get(Nodes) ?? [])
            .SelectMany(
                static text => text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            .Select(static text => NodeAccess.IsAddress(text) && Uri.TryCreate(text, UriKind.Absolute, out var address)
                ? NodeAddress.Of(address)
                : throw CommandFailedException.Usage("A node is named by an address like http://node3:7070.")),
    ];
}
