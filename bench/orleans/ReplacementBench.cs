using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;

namespace CasPaxos.Bench;

/// <summary>Measures how long the replacement of a lost node takes under load, and what the users notice.</summary>
internal sealed class ReplacementBench(SiloProcessCluster silos, IRegisterClient users, int registers)
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private readonly SteadyUsers _users = new(users, registers);

    public static Command CreateCommand()
    {
        var registers = new Option<int>("--registers")
        {
            Description = "The number of registers.",
            DefaultValueFactory = _ => 300_000,
        };
        var rate = new Option<int?>("--rate") { Description = "The --rate of the change. Default: none." };
        var command = new Command(
            "replacement", "Replaces a lost node of three, and measures the latency of users until it is whole.")
        {
            registers,
            rate,
        };
        command.SetAction(async parsed =>
        {
            await using var silos = await SiloProcessCluster.StartNodesAsync();
            await using var clients = await SiloClients.OfEachAsync(silos, 0);
            return await new ReplacementBench(silos, clients.Registers[0], parsed.GetValue(registers))
                .RunAsync(parsed.GetValue(rate));
        });
        return command;
    }

    private async Task<int> RunAsync(int? rate)
    {
        await _users.FillAsync(silos);
        await _users.UseAsync(Task.Delay(2 * Window), rate: 4 * SteadyUsers.Rate); // Compiles the code.
        SteadyUsers.PrintHeader();
        var before = SteadyUsers.Print("before", 0, await _users.UseAsync(Task.Delay(Window)));

        await silos.LoseAsync(2);
        await silos.StartNodeAsync(2);
        var clock = Stopwatch.StartNew();
        var change = silos.ChangeMembersAsync(
            $"replace --slot 2 --with {silos.Nodes[2]}{(rate is null ? "" : $" --rate {rate}")}");

        // The new silo and the command share the processors with the users, and first compile their code.
        await _users.UseAsync(Task.WhenAny(change, Task.Delay(1.5 * Window)));
        var latencies = await _users.UseAsync(change);
        var during = SteadyUsers.Print("replacement", registers / clock.Elapsed.TotalSeconds, latencies);
        var after = SteadyUsers.Print("after", 0, await _users.UseAsync(Task.Delay(Window)));
        Console.WriteLine($"The p99 was {2 * during / (before + after):N1} times its value. Failed: {_users.Failed}.");
        return _users.Failed == 0 ? 0 : 1;
    }
}
