using System.CommandLine;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Transactions;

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
    public static Command Create(Option<int> seed)
    {
        var count = new Option<int>("--count")
        {
            Description = "The number of acknowledged transfers. The run also lasts until each fault has happened.",
            DefaultValueFactory = static _ => 200_000,
        };
        var variant = new Option<Variant>("--variant")
        {
            Description = "Unguarded must find a wrong transfer. AdoNet is a control, and only reports what it " +
                "finds. Upgrade begins with the latest release, and needs the repository's history.",
        };
        var faults = new Option<Fault[]>("--faults")
        {
            Description = "The faults, which take turns in a random order.",
            DefaultValueFactory = static _ => Enum.GetValues<Fault>(),
            AllowMultipleArgumentsPerToken = true,
        };
        var branches = new Option<int>("--branches")
        {
            Description = "The load: so many groups of five accounts, with three callers each, make progress.",
            DefaultValueFactory = static _ => 6,
        };
        var gap = new Option<int>("--gap")
        {
            Description = "The least seconds between two faults. On a slow machine, more make the run much shorter.",
            DefaultValueFactory = static _ => 4,
        };
        var programs = new Option<string?>("--programs")
        {
            Description = "A folder that keeps the built application for further runs. Delete it after a change.",
        };
        var command = new Command(
            "transfers",
            "Runs overlapping transfers over two to four accounts, on three silos that are built on the packed " +
            "packages and have Orleans' default settings. The exit status is 1 if a transfer is not in all of its " +
            "accounts or in none, as its caller was told, or if an account hangs for a minute without faults.")
        {
            count, seed, variant, faults, branches, gap, programs,
        };
        command.SetAction(parsed => RunAsync(
            parsed.GetValue(variant),
            parsed.GetValue(faults)!,
            (parsed.GetValue(count), Math.Max(1, parsed.GetValue(branches)), Math.Max(1, parsed.GetValue(gap))),
            parsed.GetValue(seed),
            parsed.GetValue(programs)));
        return command;
    }

    private static async Task<int> RunAsync(
        Variant variant, Fault[] faults, (int Count, int Branches, int Gap) size, int seed, string? programs)
    {
        using var folder = new TemporaryFolder("caspaxos-transfers-");
        var (current, released) =
            await BankPrograms.BuildAsync(programs ?? folder.PathOf("programs"), variant == Variant.Upgrade);
        await using var cluster = new BankCluster(folder, variant, hasGuest: faults.Contains(Fault.SecondCluster));
        try
        {
            await cluster.StartAsync(released ?? current);
            var load = new TransferLoad(cluster, seed, size.Branches);
            var incidents = new Incidents(cluster, load, folder, new Random(seed)) { Gap = size.Gap };
            await load.RunAsync(async () =>
            {
                await (released is null ? Task.CompletedTask : incidents.UpgradeAsync(released, current));
                await incidents.RunAsync(
                    [.. faults.Where(one => one != Fault.Restore || variant != Variant.AdoNet)],
                    () => load.Acknowledged >= size.Count || (variant == Variant.Unguarded && load.Wrong > 0));
            });
            Console.WriteLine($"{DateTime.Now:HH:mm:ss} All silos restart, and all accounts are read again.");
            await incidents.RestartAllAsync();
            await load.AuditAllAsync();
            Console.WriteLine($"{incidents}\nSeed {seed}, {variant}: {load}");
            return variant switch
            {
                Variant.Unguarded => load.Wrong > 0 ? 0 : 1,
                Variant.AdoNet => 0,
                _ => load is { Wrong: 0, Hangs: 0 } ? 0 : 1,
            };
        }
        finally
        {
            var logs = Directory.CreateDirectory(Checkout.PathOf("artifacts", "transfers")).FullName;
            cluster.All.ForEach(silo => silo.CopyLogTo(logs));
        }
    }
}
