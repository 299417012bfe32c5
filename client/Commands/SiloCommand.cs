using System.CommandLine;

namespace CasPaxos.Client;

/// <summary>Changes the membership of an Orleans cluster.</summary>
internal static class SiloCommand
{
    private static readonly Argument<string> Silo = new("SILO")
    {
        Description = "The name of the silo, or its address, such as 10.0.0.5:11111 or 10.0.0.5:11111@158312044.",
    };

    public static Command Create() => new(
        "silo",
        "Changes the membership of the silos. Needs --direct. With --service-id or --cluster-id, only their silos.")
    {
        CommandLineProgram.Of(
            "evict",
            "Declares a silo dead, so that its grains move to the others and its process ends. Exit code 2 if a " +
            "quorum needs its node, if it is the last silo, or if many were just evicted. Exit code 3 if there is no " +
            "such silo.",
            EvictAsync,
            Silo),
    };

    private static async Task<int> EvictAsync(CommandContext context)
    {
        var clusterId = context.Get(GlobalOptions.ClusterId)
            ?? (context.ReadVariable("CASPAXOS_CLUSTER_ID") is { Length: > 0 } text ? text : null);
        await using var service = await context.ConnectDirectAsync();
        var eviction = new SiloEviction(service.Admin, GlobalOptions.FindServiceId(context), clusterId);
        var (name, address, wasDead) = await eviction.RunAsync(context.Get(Silo), context.Token);
        var shown = ShellText.Escape($"Silo {name} ({address.ToParsableString()})");
        return context.Finish(
            ExitCodes.Applied,
            new { name, address = address.ToParsableString(), wasDead },
            [wasDead ? $"{shown} was dead already." : $"{shown} is evicted. Its process ends when it learns this."]);
    }
}
