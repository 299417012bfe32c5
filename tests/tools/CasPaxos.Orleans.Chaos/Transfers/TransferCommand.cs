using System.CommandLine;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos.Transfers;

/// <summary>What the campaign <c>transfers</c> runs on.</summary>
internal enum Variant
{
    /// <summary>Three nodes with their default settings.</summary>
    Guarded,

    /// <summary>The same without the guard. The campaign must find a fault.</summary>
    Unguarded,

    /// <summary>Orleans' own providers on one PostgreSQL server.</summary>
    AdoNet,

    /// <summary>Three nodes of the latest release, which are upgraded one by one before the faults begin.</summary>
    Upgrade,
}

/// <summary>Runs overlapping transfers through faults, and judges each one.</summary>
internal static class TransferCommand
{
    public static Command Create()
    {
        var command = new CampaignCommand(
            "transfers",
            "Runs overlapping transfers over two to four accounts, on three silos with Orleans' default settings. " +
            "Each must be in all of its accounts or in none, as its caller was told, and no account may hang for a " +
            "minute without faults.");
        var count = command.Number("--count", "The least acknowledged transfers.", 200_000, 0, 1 << 30);
        var variant = command.Option<Variant>(
            "--variant", "Unguarded must find a wrong transfer. AdoNet only reports. Upgrade needs the history.");
        var faults = command.Option("--faults", "They take turns in a random order.", Enum.GetValues<Fault>());
        var branches = command.Number("--branches", "So many groups of five accounts make progress.", 6, 1, 1000);
        var gap = command.Number("--gap", "The least seconds between two faults.", 4, 1, 3600);
        var hurried = command.Option<bool>("--hurried", "Shortens Orleans' timeouts, for more faults in a minute.");
        var seed = command.Seed();
        var store = command.Store(ReplicaKind.Embedded, ReplicaKind.Postgres);
        return command.Runs(async () =>
        {
            var (hasFiles, isControl) = (store() == ReplicaKind.Embedded, variant() == Variant.AdoNet);
            var cutsNodes = hasFiles && !isControl && faults().Contains(Fault.CutAndKill);
            await using var network = cutsNodes ? await SiloNetwork.TryCreateAsync(4) : null;
            var options = new SiloProcessClusterOptions
            {
                Store = store(),
                Replicas = isControl ? 0 : 3,
                Network = network,
                HasProxies = !hasFiles,
                Program = variant() == Variant.Upgrade ? await ApplicationCluster.BuildReleasedAsync() : null,
            };
            var cluster = new ApplicationCluster(options, [Application.Features.Transactions], hurried());
            var bank = new Bank(cluster, hurried());
            var load = new TransferLoad(bank, seed(), branches());
            var incidents = new Incidents(cluster, bank, load, new Random(seed())) { Gap = gap() };
            return await cluster.RunAsync(async () =>
            {
                await bank.StartAsync(variant(), hasGuest: faults().Contains(Fault.SecondCluster));
                await load.RunAsync(async () =>
                {
                    await (options.Program is { } released
                        ? incidents.UpgradeAsync(released, ApplicationCluster.Present)
                        : Task.CompletedTask);
                    await incidents.RunAsync(
                        [.. faults().Where(one => one != Fault.Restore || !isControl)],
                        () => load.Acknowledged >= count() || (variant() == Variant.Unguarded && load.Wrong > 0));
                });
                return await ConcludeAsync(variant(), incidents, load);
            });
        });
    }

    private static async Task<bool> ConcludeAsync(Variant variant, Incidents incidents, TransferLoad load)
    {
        Report.Line("All silos restart, and all accounts are read again.");
        await incidents.RestartAllAsync();
        await load.AuditAllAsync();
        Console.WriteLine($"{incidents}\n{variant}: {load}");
        return variant == Variant.Unguarded
            ? load.Wrong > 0
            : variant == Variant.AdoNet || load is { Wrong: 0, Hangs: 0 };
    }
}
