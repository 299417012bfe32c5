using System.CommandLine;
using System.Diagnostics;
using System.Text;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>
/// Measures the continuous backup of values of 1 KiB, of which 500 change in a second. Its writer runs in this process
/// and not in a silo, so that the steps can follow each other without a minute in between.
/// </summary>
internal sealed class ContinuousBackupBench(SiloProcessCluster silos, SteadyUsers users, ChainStore store, string place)
{
    /// <summary>Half of the users' operations are writes.</summary>
    private const int Rate = 1000;

    private const int DayOfSteps = 1440;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    public static Command CreateCommand()
    {
        var registers = new Option<int>("--registers") { DefaultValueFactory = static _ => 1_000_000 };
        var command = new Command(
            "continuous-backup",
            "Measures an increment, the latency of users meanwhile, an idle day, and the restore of its chain.")
        {
            registers,
        };
        command.SetAction(async parsed =>
        {
            using var folder = new TemporaryFolder("caspaxos-continuous-");
            await using var silos = await SiloProcessCluster.StartNodesAsync();
            await using var clients = await SiloClients.OfEachAsync(silos, 0);
            using var nodes = await TestNodes.OpenAsync(silos.Nodes);
            using var store = new ChainStore(new FolderStorage(folder.PathOf()));
            var users = new SteadyUsers(clients.Registers[0], parsed.GetValue(registers))
            {
                Keys = parsed.GetValue(registers),
                NewValue = static () => Encoding.ASCII.GetBytes(Random.Shared.GetHexString(1024)),
            };
            await users.FillAsync(silos);
            await new ContinuousBackupBench(silos, users, store, folder.PathOf())
                .RunAsync(new RegisterClient(nodes.Configuration, nodes.Acceptors));
            return users.Failed == 0 ? 0 : 1;
        });
        return command;
    }

    private static ChainSettings SettingsOf(int rate) => new(Minute, Minute, TimeSpan.FromDays(7), rate, () => null);

    private static Task<string?> StepAsync(ChainKeeper keeper) => keeper.StepAsync(static () => null, default);

    private async Task RunAsync(RegisterClient client)
    {
        ChainState state;
        await using (var fast = new ChainKeeper(client, store, SettingsOf(rate: 1_000_000), new ChainState()))
        {
            await StepAsync(fast);
            await fast.Base!;
            await users.UseAsync(Task.Delay(Minute / 4), 2 * Rate); // Compiles the code.
            await StepAsync(fast);
            state = fast.State;
        }

        await using var keeper =
            new ChainKeeper(client, store, SettingsOf(new Orleans.CasPaxosOptions().BackupRate), state);
        SteadyUsers.PrintHeader();
        var before = SteadyUsers.Print("without", 0, await users.UseAsync(Task.Delay(Minute), Rate));
        var during = SteadyUsers.Print(
            "with", 0, await users.UseAsync(Task.WhenAll(StepAsync(keeper), Task.Delay(Minute)), Rate));
        var (bytes, cpu, clock) = (await CountBytesAsync(), ReadCpu(), Stopwatch.StartNew());
        await StepAsync(keeper);
        Console.WriteLine(
            $"The p99 in a minute with an increment is {during / before:N2} times that without. An increment has " +
            $"{await CountBytesAsync() - bytes:N0} bytes, and takes {clock.Elapsed.TotalSeconds:N1} s and " +
            $"{(ReadCpu() - cpu).TotalSeconds:N1} s of CPU time in all processes.");
        await MeasureIdleDayAsync(client, keeper.State);
    }

    /// <summary>The writer alone makes the increments, so that no merge shortens the chain.</summary>
    private async Task MeasureIdleDayAsync(RegisterClient client, ChainState state)
    {
        var (writer, head, bytes) =
            (new ChainWriter(client, store, SettingsOf(1_000_000)), state.Head!, await CountBytesAsync());
        await using var tails = new JournalTails(client, Minute);
        for (var number = 0; number < DayOfSteps; number++)
        {
            head = (await writer.WriteIncrementAsync(100 + number, head, tails, default))!.Head!;
            tails.Keep(head.Stores);
        }

        Console.WriteLine($"{DayOfSteps:N0} increments without users have {await CountBytesAsync() - bytes:N0} bytes.");
        var file = await RestoreAsync(Directory.GetFiles(place, "*-base.*", SearchOption.AllDirectories).Single());
        var chain = await RestoreAsync(place);
        Console.WriteLine($"A restore takes {file:N1} s for the base alone, and {chain:N1} s for the whole chain.");
    }

    private static async Task<double> RestoreAsync(string source)
    {
        await using var empty = await SiloProcessCluster.StartNodesAsync();
        var clock = Stopwatch.StartNew();
        await empty.RunCommandAsync($"restore {source}");
        return clock.Elapsed.TotalSeconds;
    }

    private async Task<long> CountBytesAsync() => (await store.ListAsync("", default)).Sum(static file => file.Bytes);

    private TimeSpan ReadCpu() => silos.Silos.Select(static silo => silo.Id!.Value).Append(Environment.ProcessId)
        .Aggregate(TimeSpan.Zero, static (sum, id) =>
        {
            using var process = Process.GetProcessById(id);
            return sum + process.TotalProcessorTime;
        });
}
