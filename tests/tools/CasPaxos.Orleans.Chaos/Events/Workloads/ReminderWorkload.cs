using System.Collections.Concurrent;
using System.Globalization;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Registers numbered reminders. After the events, each must be listed and must tick. Then all are removed, and must
/// not come back in a later round.
/// </summary>
internal sealed class ReminderWorkload(Silos silos, Timeline timeline) : Workload(silos, timeline, 2, 700)
{
    private readonly ConcurrentDictionary<long, bool> _ticked = [];

    /// <summary>Registered by a silo whose clock was ahead, so they are not due for hours.</summary>
    private readonly ConcurrentDictionary<long, bool> _late = [];

    public override Task PrepareAsync()
    {
        Entries.Clear();
        return Task.CompletedTask;
    }

    public override string Observe(string text)
    {
        _ticked[Features.Parse(text)] = true;
        return "";
    }

    public override async Task<string> CheckAsync()
    {
        _ticked.Clear();
        var listed = new List<long>();
        for (var grain = 0; grain < Writers; grain++)
        {
            listed.AddRange(await ReadAsync($"read {grain}"));
        }

        Complain("the table", Ledger.Judge([.. listed.Order()], Entries, Timeline, grain: null));
        var due = Entries.Where(Timeline.Keeps).Select(static one => one.Number).Intersect(listed).Except(_late.Keys)
            .ToList();
        await Silos.WaitAsync(() => Task.FromResult(due.Except(_ticked.Keys).Count()));
        Complain("the silos", Ledger.Name("listed, but without a tick", due.Except(_ticked.Keys)));
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(grain => Silos.InsistAsync($"clear {grain}")));
        return Count();
    }

    protected override async Task<bool> SendAsync(int writer, long number)
    {
        var time = await Silos.AskAsync($"add {writer} {number}");
        var latest = DateTimeOffset.UtcNow.AddMinutes(1) + Defaults.ReminderPeriodOr(seconds: 0);
        if (time is not null && DateTimeOffset.Parse(time, CultureInfo.InvariantCulture) > latest)
        {
            _late[number] = true;
        }

        return time is not null;
    }
}
