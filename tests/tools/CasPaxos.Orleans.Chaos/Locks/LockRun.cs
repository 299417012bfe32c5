using System.CommandLine;
using System.Text;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Processes hand a lock over, while holders, waiters and silos are killed and paused (rule 26).</summary>
internal sealed class LockRun(SiloProcessCluster cluster, IRegisterClient registers, Random random)
{
    private const int Workers = 3;

    private static readonly TimeSpan LongPause = LockWorker.Duration + TimeSpan.FromSeconds(30);

    private readonly List<LoggedProcess> _workers = [];
    private readonly List<string> _faults = [];
    private long[] _tokens = [];

    private int HandOvers => _tokens.Distinct().Count() - 1;

    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "locks",
            "Lets processes hand a lock over while they are killed and paused, and silos are killed. No write with a " +
            "smaller token may follow one with a greater token.");
        var handOvers = command.Number("--hand-overs", "How often the lock changes its holder.", 10_000, 1, 50_000);
        var seed = command.Seed();
        return command.Runs(async () =>
        {
            await using var cluster = await SiloProcessCluster.StartNodesAsync();
            await using var clients = await SiloClients.OfAllAsync(cluster, 1);
            return await new LockRun(cluster, clients.Registers[0], new Random(seed())).RunAsync(handOvers());
        });
    }

    /// <returns>True if the tokens in the log never fall, and the sleeper was refused.</returns>
    private async Task<bool> RunAsync(int handOvers)
    {
        _workers.AddRange(Enumerable.Range(0, Workers).Select(i => $"{i}").Append(LockWorker.Sleeper)
            .Select(owner => cluster.Scope.AddClient(NewWorker(owner, cluster.Scope.PathOf($"worker-{owner}.log")))));
        var sleeper = _workers[^1];
        await StopAsHolderAsync(sleeper);
        var pause = WakeAsync(sleeper);
        while (HandOvers < handOvers || !pause.IsCompleted)
        {
            await WaitForHandOversAsync(random.Next(1, Math.Clamp(handOvers / 6, 2, 120)));
            await (random.Next(12) == 0 && pause.IsCompleted ? HarmSiloAsync() : HarmWorkerAsync());
        }

        var wasRefused = await pause;
        await WaitForHandOversAsync(1);
        var late = _tokens.Zip(_tokens.Skip(1)).Count(static pair => pair.Second < pair.First);
        var refused = _workers.Sum(static worker => worker.ReadLog().AsSpan().Count(LockWorker.FencedOut));
        Console.WriteLine(string.Join(", ", _faults.CountBy(one => one).Select(one => $"{one.Key}: {one.Value}")));
        Console.WriteLine(
            $"{HandOvers:N0} hand-overs, {_tokens.Length:N0} fenced writes, {late} out of order, {refused} refused. " +
            $"The holder that slept over 30 s past its lease {(wasRefused ? "was refused" : "HAS FAILED")}.");
        Console.Write(wasRefused ? "" : sleeper.ReadLog());
        return late == 0 && wasRefused;
    }

    /// <returns>True if it has slept all the time, and its next write was refused.</returns>
    private async Task<bool> WakeAsync(LoggedProcess sleeper)
    {
        await Task.Delay(LongPause);
        await Eventually.HoldsAsync(() => Task.FromResult(HandOvers > 0));
        Console.Write(sleeper.Id is null ? "The sleeper has ended early. Something else has woken it.\n" : "");
        return TryResume(sleeper) && await sleeper.WaitForExitAsync() == 0;
    }

    private static bool TryResume(LoggedProcess worker)
    {
        if (worker.Id is not { } id)
        {
            return false;
        }

        Processes.Signal(id, Processes.SigCont);
        return true;
    }

    private async Task HarmWorkerAsync()
    {
        var (kills, aimsAtHolder) = (random.Next(3) == 0, random.Next(4) > 0);
        var victim = _workers[random.Next(Workers)];
        await (aimsAtHolder ? StopAsHolderAsync(victim) : Task.CompletedTask);
        _faults.Add($"{(kills ? "killed" : "paused")} {(aimsAtHolder ? "as holder" : "at any moment")}");
        if (kills || victim.Id is null)
        {
            await victim.KillAsync();
            return;
        }

        victim.Pause();
        await Task.Delay(LockWorker.Duration * (0.5 + (1.2 * random.NextDouble())));
        TryResume(victim);
    }

    private static Task StopAsHolderAsync(LoggedProcess worker)
    {
        File.WriteAllText(TriggerOf(worker.Log), "");
        return Eventually.HoldsAsync(() =>
        {
            if (worker.Id is null)
            {
                worker.Start(); // One that could not connect has ended.
            }

            return Task.FromResult(!File.Exists(TriggerOf(worker.Log)));
        });
    }

    private static string TriggerOf(string log) => $"{log}.stop";

    private async Task HarmSiloAsync()
    {
        _faults.Add("silos killed");
        await cluster.Silos[random.Next(cluster.Silos.Count)].KillAsync();
        await WaitForHandOversAsync(10);
        await cluster.HealAsync();
    }

    private Task WaitForHandOversAsync(int more)
    {
        var wanted = Math.Max(HandOvers, 0) + more;
        return Eventually.HoldsAsync(async () =>
        {
            _workers[..Workers].FindAll(static worker => worker.Id is null).ForEach(static worker => worker.Start());
            _workers[..Workers].ForEach(static worker => TryResume(worker)); // One may have stopped itself late.
            _tokens = await registers.GetAsync(LockWorker.Log) is Outcome.Applied { Current.Payload: var log }
                ? Array.ConvertAll(Encoding.ASCII.GetString(log.Span).Split(' ')[..^1], long.Parse)
                : _tokens;
            return HandOvers >= wanted;
        });
    }

    private LoggedProcess NewWorker(string owner, string log) => new(
        log,
        [
            "dotnet", "exec", typeof(LockRun).Assembly.Location, LockWorker.Command, owner, TriggerOf(log),
            .. cluster.Gateways.Select(static gateway => $"{gateway}"),
        ]);
}
