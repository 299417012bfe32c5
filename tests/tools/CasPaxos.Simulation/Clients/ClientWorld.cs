using CasPaxos.Checker;
using Line = (long Time, int Register, string Kind, string Text, string? From, string? To);

namespace CasPaxos.Simulation.Clients;

/// <summary>One run of shipped clients: its time, its random numbers, and its records. Times are in seconds.</summary>
internal sealed class ClientWorld(long seed, bool isTraced = false)
{
    /// <summary>Every workload ends long before.</summary>
    private const double SecondsMax = 900;

    private readonly Dictionary<string, int> _registers = [];
    private long _stamp;

    public long Seed => seed;

    public EventQueue Events { get; } = new();

    public SimulationRandom Random { get; } = new(seed);

    public double Now => (double)Events.Now / TimeSpan.TicksPerSecond;

    public List<HistoryOperation> History { get; } = [];

    /// <summary>The messages and faults; null unless the run is traced.</summary>
    public List<Line>? Lines { get; } = isTraced ? [] : null;

    /// <summary>A hash of all requests and outcomes, with their times.</summary>
    public ulong TraceHash { get; private set; } = 14695981039346656037;

    public string? Violation { get; private set; }

    /// <summary>The number of the register that the violation concerns; -1 for none.</summary>
    public int Culprit { get; private set; } = -1;

    public static long TicksOf(double seconds) => (long)(seconds * TimeSpan.TicksPerSecond);

    public void After(double seconds, Action run) => Events.After(TicksOf(seconds), run);

    public Task SleepAsync(double seconds)
    {
        var done = new TaskCompletionSource();
        After(seconds, done.SetResult);
        return done.Task;
    }

    /// <summary>Returns the time in nanoseconds. It always rises, so the checker knows the order of events.</summary>
    public long Stamp() => _stamp = Math.Max(_stamp + 1, 100 * Events.Now);

    /// <summary>Ends the run. Only the first violation counts.</summary>
    public void Violate(string text, string? key = null)
    {
        if (Violation is null)
        {
            (Violation, Culprit) = (text, key is null ? -1 : NumberOf(key));
            Lines?.Add((Events.Now, Culprit, "violation", text, null, null));
        }
    }

    public void Hash(RegisterKey key, long number)
    {
        foreach (var letter in key.Text)
        {
            Add(letter);
        }

        Add(number);
        Add(Events.Now);

        void Add(long value) => TraceHash = (TraceHash ^ (ulong)value) * 1099511628211;
    }

    public void Note(string kind, string text, RegisterKey? key = null, string? from = null, string? to = null) =>
        Lines?.Add((Events.Now, key is { } one ? NumberOf(one.Text) : -1, kind, text, from, to));

    /// <summary>Starts work that nobody awaits. Its exception is a violation.</summary>
    public void Start(ClientProcess process, Func<Task> work) => _ = process.RunAsync(async () =>
    {
        try
        {
            await work();
        }
#pragma warning disable CA1031 // Whatever the library throws at a caller is a finding.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Violate($"a caller has got {exception}");
        }
    });

    /// <summary>Runs a script on a process without faults, until it ends or a judge objects.</summary>
    public void Play(Func<Task> script)
    {
        var (context, before, hasEnded) = (SynchronizationContext.Current, Surroundings.Simulated, false);
        SynchronizationContext.SetSynchronizationContext(null);
        using var watch = new AssertionWatch(text => Violate(text));
        try
        {
            Start(new ClientProcess(this), async () =>
            {
                await script();
                hasEnded = true;
            });
            while (!hasEnded && Violation is null)
            {
                if (Now > SecondsMax || !Events.RunNext())
                {
                    Violate($"calls are still open after {Now:0} s");
                }
            }
        }
        finally
        {
            Surroundings.Simulated = before;
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    public void CheckHistory()
    {
        switch (Violation is null ? LinearizabilityChecker.Check(History) : null)
        {
            case CheckResult.Violation wrong:
                Violate($"the history is not linearizable: {wrong.Explanation}", wrong.Key);
                break;
            case CheckResult.Undecided open:
                Violate(open.Why, open.Key);
                break;
        }
    }

    private int NumberOf(string key) =>
        _registers.TryAdd(key, _registers.Count) ? _registers.Count - 1 : _registers[key];
}
