using System.Text;
using CasPaxos.Coordination;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Processes hand a lock over, while holders, waiters and silos are killed and paused (rule 26).</summary>
internal sealed class LockRun(SiloProcessCluster cluster, IRegisterClient registers, Random random) : IAsyncDisposable
{
    private const int Workers = 3;

    private static readonly TimeSpan LongPause = LockWorker.Duration + TimeSpan.FromSeconds(30);

    private readonly Coordinator _observer = new(registers);
    private readonly List<LoggedProcess> _workers = [];
    private readonly List<string> _faults = [];
    private long[] _tokens = [];

    private int HandOvers => _tokens.Distinct().Count() - 1;

    /// <returns>True if the tokens in the log never fall, and the sleeper was refused.</returns>
    public static async Task<bool> RunAsync(int handOvers, int seed)
    {
        Console.WriteLine($"Seed {seed}.");
        await using var cluster = await SiloProcessCluster.StartNodesAsync();
        await using var clients = await SiloClients.OfAllAsync(cluster, 1);
        await using var run = new LockRun(cluster, clients.Registers[0], new Random(seed));
        return await run.RunAsync(handOvers);
    }

    public async ValueTask DisposeAsync()
    {
        await _observer.DisposeAsync();
        foreach (var worker in _workers)
        {
            await worker.DisposeAsync();
            File.Delete(worker.Log);
        }
    }

    private async Task<bool> RunAsync(int handOvers)
    {
        _workers.AddRange(Enumerable.Range(0, Workers).Select(i => $"{i}").Append(LockWorker.Sleeper).Select(NewWorker));
        var sleeper = _workers[^1];
        sleeper.Start();
        await Eventually.HoldsAsync(() => Task.FromResult(sleeper.ReadLog().Contains(LockWorker.Asleep)));
        var pause = Task.Delay(LongPause);
        while (HandOvers < handOvers || !pause.IsCompleted)
        {
            await WaitForHandOversAsync(random.Next(1, Math.Clamp(handOvers / 10, 2, 80)));
            await (random.Next(12) == 0 && pause.IsCompleted ? HarmSiloAsync() : HarmWorkerAsync());
        }

        sleeper.Resume();
        var wasRefused = await sleeper.WaitForExitAsync() == 0;
        await WaitForHandOversAsync(1);
        var late = _tokens.Zip(_tokens.Skip(1)).Count(static pair => pair.Second < pair.First);
        var refused = _workers.Sum(static worker => worker.ReadLog().AsSpan().Count(LockWorker.FencedOut));
        Console.WriteLine(string.Join(", ", _faults.CountBy(one => one).Select(one => $"{one.Key}: {one.Value}")));
        Console.WriteLine(
            $"{HandOvers:N0} hand-overs, {_tokens.Length:N0} fenced writes, {late} out of order, {refused} refused. " +
            $"The holder that slept 30 s past its lease was {(wasRefused ? "refused" : "NOT REFUSED")}.");
        return late == 0 && wasRefused;
    }

    private async Task HarmWorkerAsync()
    {
        var (kills, aimsAtHolder) = (random.Next(3) == 0, random.Next(4) > 0);
        var leader = await _observer.ObserveLeaderAsync(LockWorker.Lock).Skip(1).FirstAsync(one => one is not null)
            .AsTask().WaitAsync(TimeSpan.FromMinutes(3));
        var victim = _workers[aimsAtHolder && int.TryParse(leader!.Owner, out var one) ? one : random.Next(Workers)];
        _faults.Add(kills ? "workers killed" : "workers paused");
        if (kills || victim.Id is null)
        {
            await victim.KillAsync();
            return;
        }

        victim.Pause();
        await Task.Delay(LockWorker.Duration * (0.5 + (1.2 * random.NextDouble())));
        victim.Resume();
    }

    private async Task HarmSiloAsync()
    {
        _faults.Add("silos killed");
        await cluster.Silos[random.Next(cluster.Silos.Count)].KillAsync();
        await WaitForHandOversAsync(10);
        await cluster.HealAsync();
    }

    private Task WaitForHandOversAsync(int more)
    {
        var wanted = HandOvers + more;
        return Eventually.HoldsAsync(async () =>
        {
            _workers[..Workers].FindAll(static worker => worker.Id is null).ForEach(static worker => worker.Start());
            _tokens = await registers.GetAsync(LockWorker.Log) is Outcome.Applied { Current.Payload: var log }
                ? Array.ConvertAll(Encoding.ASCII.GetString(log.Span).Split(' ')[..^1], long.Parse)
                : _tokens;
            return HandOvers >= wanted;
        });
    }

    private LoggedProcess NewWorker(string owner) => new(
        Path.GetTempFileName(),
        [
            "dotnet", "exec", typeof(LockRun).Assembly.Location, LockWorker.Command, owner,
            .. cluster.Gateways.Select(static gateway => $"{gateway}"),
        ]);
}
