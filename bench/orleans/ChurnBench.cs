using System.CommandLine;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Bench;

/// <summary>Makes and deletes registers at a fixed rate, and shows whether garbage collection keeps up.</summary>
internal sealed class ChurnBench(LocalNodes nodes)
{
    /// <summary>The default times of garbage collection are divided by this, so a minute stands for an hour.</summary>
    private const int Acceleration = 60;

    private readonly RegisterClient[] _clients = Array.ConvertAll(
        nodes.Hosts, static host => host.Services.GetRequiredService<RegisterHost>().Registers.Client);

    private int _failed;

    public static Command CreateCommand()
    {
        var rate = NumberOption.Create("--rate", "Deletions a second.", standard: 1000);
        var minutes = NumberOption.Create("--minutes", "How long the load lasts.", standard: 8);
        var command = new Command("churn", "Makes and deletes registers, and measures what they leave behind.")
        {
            rate, minutes,
        };
        command.SetAction(async parsed =>
        {
            if (!FullCompilation.IsOn)
            {
                return await FullCompilation.RunAgainAsync();
            }

            await using var nodes = new LocalNodes(static silo => silo.Configure<CasPaxosOptions>(static options =>
            {
                options.TombstoneAge /= Acceleration;
                options.EraseInterval /= Acceleration;
            }));
            await nodes.StartAsync();
            return await new ChurnBench(nodes).RunAsync(parsed.GetValue(rate), parsed.GetValue(minutes));
        });
        return command;
    }

    private async Task<int> RunAsync(int rate, int minutes)
    {
        await SteadyUsers.RepeatAsync(Task.Delay(TimeSpan.FromSeconds(5)), rate: 50, ChurnAsync); // Compiles the code.
        Console.WriteLine("minute deletions failed  p99 ms tombstones overdue file MiB memory MiB");
        for (var minute = 1; minute <= minutes; minute++)
        {
            var latencies = await SteadyUsers.RepeatAsync(Task.Delay(TimeSpan.FromMinutes(1)), rate, ChurnAsync);
            Array.Sort(latencies);
            var backlog = _clients.Select(static client => client.Sweeper.Backlog).MaxBy(static one => one.Tombstones);
            Console.WriteLine(
                $"{minute,6} {latencies.Length,9:N0} {_failed,6:N0} {LoadMeter.Percentile(latencies, 0.99),7:N0} " +
                $"{backlog.Tombstones,10:N0} {backlog.Overdue,7:N0} {nodes.FileBytes >> 20,8:N0} " +
                $"{Environment.WorkingSet >> 20,10:N0}");
        }

        return _failed == 0 ? 0 : 1;
    }

    private async Task ChurnAsync(int number)
    {
        var (client, key) = (_clients[number % _clients.Length], new RegisterKey($"session/{Guid.NewGuid()}"));
        if (await client.PutAsync(key, Operations.Value(Random.Shared)) is not Outcome.Applied
            || await client.DeleteAsync(key) is not Outcome.Applied)
        {
            Interlocked.Increment(ref _failed);
        }
    }
}
