using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Bench;

/// <summary>Measures what the replacement of a lost store costs, and how much the users notice of it.</summary>
internal sealed class ReplacementBench(SiloProcessCluster silos, IRegisterClient users, int registers, TimeSpan window)
{
    private const int Rounds = 3;

    private static readonly int[] Rates = [0, 2000, 8000];

    private readonly SteadyUsers _users = new(users, registers);
    private long _copied;

    public static Command CreateCommand()
    {
        var registers = new Option<int>("--registers")
        {
            Description = "The number of registers. The limited rates alone need 80,000 times --seconds.",
            DefaultValueFactory = _ => 1_000_000,
        };
        var seconds = new Option<double>("--seconds")
        {
            Description = $"Measured time of each rate, in each of {Rounds} rounds.",
            DefaultValueFactory = _ => 3,
        };
        var command = new Command(
            "replacement",
            "Replaces a lost store of three silos at several rates, and measures the latency of users meanwhile.")
        {
            registers,
            seconds,
        };
        command.SetAction(async parsed =>
        {
            await using var silos = await SiloProcessCluster.StartNodesAsync();
            await using var clients = await SiloClients.OfEachAsync(silos, 0);
            var window = TimeSpan.FromSeconds(parsed.GetValue(seconds));
            return await new ReplacementBench(silos, clients.Registers[0], parsed.GetValue(registers), window)
                .RunAsync();
        });
        return command;
    }

    private async Task<int> RunAsync()
    {
        await _users.FillAsync(silos);
        await _users.UseAsync(Task.Delay(3 * Rounds * window), rate: 4 * SteadyUsers.Rate); // Compiles the code.
        SteadyUsers.PrintHeader();
        var before = SteadyUsers.Print("before", 0, await _users.UseAsync(Task.Delay(Rounds * window)));

        await silos.LoseAsync(2);
        await silos.StartNodeAsync(2);
        await silos.ChangeMembersAsync($"replace --slot 2 --with {silos.Nodes[2]} --detach");
        await silos.Silos[2].WaitUntilReadyAsync();
        using var cluster = await TestNodes.OpenAsync(silos.Nodes);
        var controller = new RegisterClient(cluster.Configuration, [.. cluster.Acceptors]);
        await _users.UseAsync(
            CopyAsync(controller, Rates[^1], 2 * Rounds * window), rate: 2 * SteadyUsers.Rate); // Warm-up.
        var results = await TryRatesAsync(controller);

        var (written, copied, clock) = (ReadWrittenBytes(), _copied, Stopwatch.StartNew());
        var rest = await _users.UseAsync(CopyAsync(controller, rate: null, TimeSpan.MaxValue));
        (written, copied) = (ReadWrittenBytes() - written, _copied - copied);
        SteadyUsers.Print("default", copied / clock.Elapsed.TotalSeconds, rest);
        var after = SteadyUsers.Print("after", 0, await _users.UseAsync(Task.Delay(Rounds * window)));

        // The better of the two, because a slow moment would make every rate look harmless.
        var highest = results.TakeWhile(result => result.P99 <= 2 * Math.Min(before, after)).LastOrDefault().Rate;
        Console.WriteLine($"Highest limit at which the p99 at most doubles: {highest:N0}. Failed: {_users.Failed}.");
        Console.WriteLine($"Bytes to all disks for each register: {written / Math.Max(1, copied):N0}.");
        return _users.Failed == 0 ? 0 : 1;
    }

    /// <summary>Takes turns with the rates, so that a slow moment of the machine does not hit only one.</summary>
    private async Task<List<(int Rate, double P99)>> TryRatesAsync(RegisterClient controller)
    {
        var turns = new List<(int Rate, double Reached, long[] Latencies)>();
        foreach (var rate in Enumerable.Repeat(Rates, Rounds).SelectMany(rates => rates))
        {
            var (copied, clock) = (_copied, Stopwatch.StartNew());
            var latencies = await _users.UseAsync(rate == 0 ? Task.Delay(window) : CopyAsync(controller, rate, window));
            turns.Add((rate, (_copied - copied) / clock.Elapsed.TotalSeconds, latencies));
        }

        return turns.GroupBy(turn => turn.Rate).Select(same => (Rate: same.Key, P99: SteadyUsers.Print(
            $"limit {same.Key:N0}",
            same.Average(turn => turn.Reached),
            [.. same.SelectMany(turn => turn.Latencies)]))).ToList();
    }

    /// <summary>Works on the change for some time. Stops between two steps, so that nothing is copied twice.</summary>
    private async Task CopyAsync(RegisterClient controller, int? rate, TimeSpan time)
    {
        var steps = new Steps(time, copied => _copied = copied);
        try
        {
            await new MembershipChanges(controller, new MembershipOptions { RegistersPerSecond = rate })
                .FinishAsync(steps, CancellationToken.None);
        }
        catch (OperationCanceledException)
        {
            // The time is over.
        }
    }

    private long ReadWrittenBytes() => silos.Silos.Sum(silo => long.Parse(
        File.ReadLines($"/proc/{silo.Id}/io").Select(line => line.Split(':')).First(one => one[0] == "write_bytes")[1],
        CultureInfo.InvariantCulture));

    private sealed class Steps(TimeSpan time, Action<long> copied) : IProgress<Reconfiguration.ConfigurationRecord>
    {
        private readonly Stopwatch _clock = Stopwatch.StartNew();

        public void Report(Reconfiguration.ConfigurationRecord value)
        {
            if (value.Change is { } change)
            {
                copied(change.Rewritten);
            }

            if (_clock.Elapsed >= time)
            {
                throw new OperationCanceledException();
            }
        }
    }
}
