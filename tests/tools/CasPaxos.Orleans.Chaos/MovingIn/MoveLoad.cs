using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Checker;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The users of the application that moves in, and the history of what they were told.</summary>
/// <param name="ports">Returns the HTTP ports of the silos that a load balancer would use now.</param>
/// <param name="seed">The seed of the operations.</param>
internal sealed class MoveLoad(Func<int[]> ports, int seed) : IDisposable
{
    /// <summary>The first grains are busy, the next are created during the run, and the others sleep.</summary>
    public const int Grains = 160;

    private const int Busy = 24;
    private const int New = 16;
    private const int Workers = 4;
    private const int Reminded = 12;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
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

    public static string KeyOf(int grain) => $"grain-{grain}";

    public void Dispose()
    {
        _isStopped = true;
        _http.Dispose();
    }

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
        () => AskAsync(ports()[0], path), static answer => answer.Status == HttpStatusCode.OK)).Text;

    /// <returns>The status is null if no silo got the request, and a timeout if the answer was lost.</returns>
    public async Task<(HttpStatusCode? Status, string Text)> AskAsync(int port, string path)
    {
        try
        {
            // The handler repeats a request without a body if its connection breaks. It would then look unsent.
            using var body = new StringContent("once");
            using var answer = await _http.PostAsync(new Uri($"http://127.0.0.1:{port}/{path}"), body);
            return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            var wasNotSent = failure is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };
            return (wasNotSent ? null : HttpStatusCode.RequestTimeout, failure.Message);
        }
    }

    private async Task WorkAsync(int worker)
    {
        var random = new Random((seed * Workers) + worker);
        while (!_isStopped)
        {
            // Only states with a row have twins, since ADO.NET's storage lets two first writes both succeed (T-O2).
            var (grain, open) = (random.Next(Busy + New), ports());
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
        () => ApplyAsync(ports()[0], "grain", grain, verb), static answer => answer.Status == HttpStatusCode.OK)).Text;

    private async Task<(HttpStatusCode? Status, string Text)> ApplyAsync(int port, string way, int grain, string verb)
    {
        var (text, start) = ($"{Interlocked.Increment(ref _texts)},", LoadMeter.Now());
        var (status, answer) = await AskAsync(port, $"{way}/{KeyOf(grain)}/{verb}/{text}");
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
        _history.Enqueue(new HistoryOperation($"{way} {port}", KeyOf(grain), action, outcome, start, LoadMeter.Now()));
        return (status, answer);
    }
}
