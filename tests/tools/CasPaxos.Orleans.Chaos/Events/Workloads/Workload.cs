using System.Collections.Concurrent;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// The campaign's side of one use of the application. Its writers number their requests, send each once, and wait for
/// its outcome before the next.
/// </summary>
internal abstract class Workload(Silos silos, Timeline timeline, int writers, int pauseMilliseconds)
{
    public static readonly string[] Names =
    [
        Features.States, Features.Transactions, Features.Reminders, Features.Streams, Features.Journals,
        Features.Collections, Features.Jobs, Features.Baskets,
    ];

    private long _sent;

    public string Name => silos.Workload;

    protected Silos Silos => silos;

    protected Timeline Timeline => timeline;

    protected int Writers => writers;

    protected ConcurrentQueue<Entry> Entries { get; } = [];

    /// <summary>What the judge has found.</summary>
    public ConcurrentQueue<string> Problems { get; } = [];

    public static Workload Create(Silos silos, Timeline timeline) => silos.Workload switch
    {
        Features.Transactions => new TransactionWorkload(silos, timeline),
        Features.Reminders => new ReminderWorkload(silos, timeline),
        Features.Streams => new StreamWorkload(silos, timeline),
        Features.Jobs => new JobWorkload(silos, timeline),
        Features.Baskets => new BasketWorkload(silos, timeline),
        Features.States => new ListWorkload(silos, timeline, "statenumbers", grains: 4),
        Features.Collections => new ListWorkload(silos, timeline, "durablenumbers", grains: 6),

        // So many that some write at the very moment at which an import replaces their logs.
        _ => new ListWorkload(silos, timeline, "journalednumbers", grains: 24),
    };

    /// <summary>Runs before each round, in a healthy cluster.</summary>
    public virtual Task PrepareAsync() => Task.CompletedTask;

    public Task RunAsync(CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, writers).Select(async writer =>
    {
        while (!stop.IsCancellationRequested)
        {
            var (number, sent) = (Interlocked.Increment(ref _sent), Timeline.Now);
            var isAcknowledged = await SendAsync(writer, number);
            Entries.Enqueue(new(number, writer, sent, Timeline.Now, isAcknowledged));
            await Task.Delay(silos.Slowness * PauseOf(writer), CancellationToken.None);
        }
    }));

    /// <summary>Waits until each writer has got acknowledgements for new numbers.</summary>
    public async Task WaitForProgressAsync(int each)
    {
        var since = Timeline.Now;
        int Lacking() => (writers * each) - Entries.Where(one => one.IsAcknowledged && one.Sent > since)
            .CountBy(static one => one.Writer).Sum(writer => Math.Min(writer.Value, each));
        if (!await silos.WaitAsync(() => Task.FromResult(Lacking())))
        {
            Problems.Enqueue($"a writer gets no acknowledgements. The last failure: {silos.LastFailure}");
        }
    }

    public void CheckOutages() => Complain("the outage", Ledger.Name(
        "acknowledged without a quorum",
        Entries.Where(one => one.IsAcknowledged && NeedsQuorum(one) && timeline.LackedQuorum(one))
            .Select(static one => one.Number)));

    /// <summary>A grain has called <see cref="Reporter.TellAsync"/>. Calls are concurrent.</summary>
    public virtual string Observe(string text)
    {
        Problems.Enqueue(text);
        return "";
    }

    /// <summary>After the load: waits until all acknowledged work is done, and adds to the problems.</summary>
    /// <returns>The counts, for the report.</returns>
    public abstract Task<string> CheckAsync();

    /// <returns>True if the number was acknowledged.</returns>
    protected virtual async Task<bool> SendAsync(int writer, long number) =>
        await silos.AskAsync($"add {writer} {number}") is not null;

    protected virtual bool NeedsQuorum(Entry entry) => true;

    /// <summary>The milliseconds before a writer's next number.</summary>
    protected virtual int PauseOf(int writer) => pauseMilliseconds;

    protected Task<long[]> ReadAsync(string request) => silos.ReadAsync(request);

    protected void Complain(string place, IEnumerable<string> problems) =>
        problems.ToList().ForEach(problem => Problems.Enqueue($"{problem} ({place})"));

    protected string Count() => $"{Entries.Count(timeline.Keeps):N0}";
}
