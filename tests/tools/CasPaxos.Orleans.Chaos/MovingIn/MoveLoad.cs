using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Checker;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The users of the application that moves in, and the history of what they were told.</summary>
internal sealed class MoveLoad(SiloProcessCluster cluster, int seed)
{
    /// <summary>The first grains are busy, the next are created during the run, and the others sleep.</summary>
    public const int Grains = 160;

    private const int Busy = 24;
    private const int New = 16;
    private const int Workers = 4;
    private const int Reminded = 12;

    private readonly ConcurrentQueue<HistoryOperation> _history = new();
    private readonly SortedSet<string>[] _reminders =
        [.. Enumerable.Range(0, Reminded).Select(_ => new SortedSet<string>())];

    private volatile bool _isStopped;
    private Task _running = Task.CompletedTask;
    private int _texts;

    public int Applied => _history.Count(static one => one.Outcome is HistoryOutcome.Applied);

    public string Summary => string.Join(", ", _history
        .CountBy(static one => one.Outcome is HistoryOutcome.Unavailable ? "refused" : one.Outcome.GetType().Name)
        .Select(static one => $"{one.Value:N0} {one.Key.ToLowerInvariant()}"));

    private SiloProcess[] Open => [.. cluster.Silos.Where(static silo => silo.TakesCalls)];

    public static string KeyOf(int grain) => $"grain-{grain}";

    /// <summary>Stores the states that the application has before the move, and clears some. Then starts.</summary>
    public async Task StartAsync()
    {
        foreach (var grain in Enumerable.Range(0, Grains).Where(static grain => grain is < Busy or >= Busy + New))
        {
            await ApplySurelyAsync(grain, "append");
            await ApplySurelyAsync(grain, grain % 4 == 0 ? "clear" : "read");
        }

        for (var grain = 0; grain < Reminded; grain++)
        {
            await RemindAsync(grain, "always", isWanted: true);
        }

        _running = Task.WhenAll(Enumerable.Range(0, Workers).Select(WorkAsync).Append(ChangeRemindersAsync()));
    }

    public Task StopAsync()
    {
        _isStopped = true;
        return _running;
    }

    /// <summary>Reads all states and reminders, and compares them with the history and with the listing.</summary>
    /// <returns>The problems.</returns>
    public async Task<List<string>> CheckAsync()
    {
        var (problems, states) = (new List<string>(), new List<string>());
        for (var grain = 0; grain < Grains; grain++)
        {
            states.Add($"{KeyOf(grain)}={await ApplySurelyAsync(grain, "read")}");
        }

        if (LinearizabilityChecker.Check([.. _history]) is not CheckResult.Linearizable and var result)
        {
            problems.Add($"{result}");
        }

        states.RemoveAll(static state => state.EndsWith(Diary.Absent, StringComparison.Ordinal));
        if (!(await AskSurelyAsync("list")).Split('\n').Order().SequenceEqual(states.Order()))
        {
            problems.Add("The listing differs from the states that the grains have.");
        }

        for (var grain = 0; grain < Reminded; grain++)
        {
            var found = await AskSurelyAsync($"reminders/{KeyOf(grain)}");
            problems.AddRange(found == string.Join(' ', _reminders[grain])
                ? []
                : [$"{KeyOf(grain)} has the reminders '{found}', not '{string.Join(' ', _reminders[grain])}'."]);
            await Eventually.ReachedAsync(() => AskSurelyAsync($"reminded/{KeyOf(grain)}"), bool.Parse);
        }

        return problems;
    }

    /// <summary>Sends a request until a silo has carried it out.</summary>
    public async Task<string> AskSurelyAsync(string path) => (await Eventually.ReachedAsync(
        () => Open[0].AskAsync(path), static answer => answer.Status == HttpStatusCode.OK)).Text;

    private async Task WorkAsync(int worker)
    {
        var random = new Random((seed * Workers) + worker);
        while (!_isStopped)
        {
            // Only states with a row have twins, since ADO.NET's storage lets two first writes both succeed (T-O2).
            var (grain, open) = (random.Next(Busy + New), Open);
            var way = grain < Busy / 2 && random.Next(2) == 0 ? "twin" : "grain";
            var verb = random.Next(10) switch { 0 => "clear", < 4 => "read", _ => "append" };
            var status = (await ApplyAsync(open[random.Next(open.Length)], way, grain, verb)).Status;
            await Task.Delay(status is HttpStatusCode.OK or HttpStatusCode.Conflict ? 20 : 1000);
        }
    }

    private async Task ChangeRemindersAsync()
    {
        var random = new Random(seed);
        while (!_isStopped)
        {
            await RemindAsync(random.Next(Reminded), $"r{random.Next(3)}", isWanted: random.Next(2) == 0);
            await Task.Delay(200);
        }
    }

    private async Task RemindAsync(int grain, string name, bool isWanted)
    {
        await AskSurelyAsync($"remind/{KeyOf(grain)}/{name}/{isWanted}");
        _ = isWanted ? _reminders[grain].Add(name) : _reminders[grain].Remove(name);
    }

    private async Task<string> ApplySurelyAsync(int grain, string verb) => (await Eventually.ReachedAsync(
        () => ApplyAsync(Open[0], "grain", grain, verb), static answer => answer.Status == HttpStatusCode.OK)).Text;

    private async Task<Reply> ApplyAsync(SiloProcess silo, string way, int grain, string verb)
    {
        var (text, start) = ($"{Interlocked.Increment(ref _texts)},", LoadMeter.Now());
        var (status, answer) = await silo.AskAsync($"{way}/{KeyOf(grain)}/{verb}/{text}");
        var isApplied = status == HttpStatusCode.OK;
        HistoryAction action = verb == "append" ? new HistoryAction.Append(text)
            : verb == "clear" && (!isApplied || answer == Diary.Cleared) ? new HistoryAction.Delete()
            : HistoryAction.Read.Instance;
        HistorySnapshot current = answer is Diary.Absent or Diary.Cleared
            ? HistorySnapshot.Absent.Instance
            : new HistorySnapshot.Present(null, answer);
        HistoryOutcome outcome = isApplied ? new HistoryOutcome.Applied(null, current)
            : status is null or HttpStatusCode.Conflict ? HistoryOutcome.Unavailable.Instance
            : HistoryOutcome.Unknown.Instance;
        _history.Enqueue(new($"{way} {silo.Number}", KeyOf(grain), action, outcome, start, LoadMeter.Now()));
        return new(status, answer);
    }
}
