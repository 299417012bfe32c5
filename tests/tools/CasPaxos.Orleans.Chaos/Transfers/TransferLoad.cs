using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Transfers;

/// <summary>Keeps some branches busy, and collects their results.</summary>
internal sealed class TransferLoad(Bank bank, int seed, int busy)
{
    /// <summary>So much calm time may pass until a transaction on an account succeeds again.</summary>
    public static readonly TimeSpan HangLimit = TimeSpan.FromMinutes(1);

    private readonly List<Branch> _branches = [];
    private readonly ConcurrentDictionary<long, string> _wrong = new();
    private readonly ConcurrentDictionary<long, TimeSpan> _waits = new();
    private int _number;
    private int _acknowledged;

    public bool Deactivates { get; set; }

    public bool UsesGuest { get; set; }

    public ConcurrentQueue<Rollback> Rollbacks { get; } = [];

    public int Acknowledged => Volatile.Read(ref _acknowledged);

    public int Wrong => _wrong.Count;

    public int Hangs => _waits.Count(static one => one.Value > HangLimit);

    /// <summary>Read it after the run.</summary>
    public IEnumerable<Transfer> Transfers => _branches.SelectMany(static branch => branch.Transfers);

    public static string Count(List<Transfer> transfers) =>
        $"{transfers.Count} transfers, {transfers.Count(static one => one.Told == Told.Acknowledged)} acknowledged, " +
        $"{transfers.Count(static one => one.Told == Told.Aborted)} aborted, " +
        $"{transfers.Count(static one => one.Told == Told.InDoubt)} in doubt" +
        string.Concat(transfers.Select(static one => one.Failure).OfType<string>().CountBy(static one => one)
            .OrderByDescending(static one => one.Value).Select(static one => $"\n  {one.Value} {one.Key}"));

    /// <summary>Makes transfers while the faults last, and then waits until each branch is audited.</summary>
    public async Task RunAsync(Func<Task> causeFaults)
    {
        using var stop = new CancellationTokenSource();
        var open = new List<(Branch Branch, Task Run)>();
        var faults = Task.Run(async () =>
        {
            await Eventually.HoldsAsync(() => Task.FromResult(Acknowledged >= 200)); // The code is compiled by then.
            await causeFaults();
        });
        while (!faults.IsCompleted)
        {
            open.RemoveAll(static one => one.Run.IsCompletedSuccessfully);
            if (open.Count < 8 * busy
                && open.Count(static one => Stopwatch.GetElapsedTime(one.Branch.Progress).TotalSeconds < 2) < busy)
            {
                _branches.Add(new Branch(this, bank, _branches.Count, seed));
                open.Add((_branches[^1], _branches[^1].RunAsync(stop.Token)));
            }

            await Task.Delay(20);
        }

        await stop.CancelAsync();
        await faults;
        await Task.WhenAll(open.Select(static one => one.Run));
    }

    public Task AuditAllAsync() => Parallel.ForEachAsync(
        _branches,
        new ParallelOptions { MaxDegreeOfParallelism = 32 },
        static async (branch, _) => await branch.AuditAsync());

    public int NextNumber() => Interlocked.Increment(ref _number);

    public void Note(Told told) => Interlocked.Add(ref _acknowledged, told == Told.Acknowledged ? 1 : 0);

    public void NoteWait(long account, TimeSpan calm)
    {
        if (calm.TotalSeconds > 1 && calm > _waits.GetValueOrDefault(account))
        {
            _waits[account] = calm;
        }

        if (calm > HangLimit)
        {
            Report.Line($"HANG: account {account}, {calm.TotalSeconds:0} calm seconds");
        }
    }

    public void NoteWrong(IEnumerable<(long Number, string Problem)> problems)
    {
        foreach (var (number, problem) in problems.Where(one => _wrong.TryAdd(one.Number, one.Problem)))
        {
            Report.Line($"WRONG: transfer {number}: {problem}");
        }
    }

    public override string ToString() =>
        $"{Count([.. Transfers])}\n{Wrong} wrong, {Hangs} accounts have hung, " +
        $"{_branches.Count(static branch => !branch.IsJudged)} of {_branches.Count} branches lack the last audit. " +
        $"The longest wait of an account had {_waits.Values.DefaultIfEmpty().Max().TotalSeconds:0} s without faults.";
}
