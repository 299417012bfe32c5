using Store;

namespace CasPaxos.Orleans.Chaos.Strain;

/// <summary>One event on a new cluster, under a steady load.</summary>
internal sealed class Trial(StrainSite site, StrainEvent what, int seed)
{
    /// <summary>The application is normal after so long without a failed or slow request.</summary>
    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan RecoveryMax = TimeSpan.FromSeconds(150);

    private readonly Load _load = new(site);

    public async Task<Result> RunAsync()
    {
        var audit = new Audit(site, _load);
        using var stop = new CancellationTokenSource();
        await Task.WhenAll(
            site.Silos[..StrainSite.Worker].Select(silo => _load.SendAsync(Kind.Poller, count: 2, silo: silo)));
        var steady = _load.RunSteadilyAsync(stop.Token);
        await Task.Delay(TimeSpan.FromSeconds(6));

        var (began, events) = (_load.Now, new Events(site, _load, audit, new Random((100 * seed) + (int)what)));
        await events.CauseAsync(what);
        var ended = _load.Now;
        var recoveredAt = await WaitForRecoveryAsync(ended, events.Backlog);
        await stop.CancelAsync();
        await steady;
        site.Disks.ForEach(static disk => disk.TurnOn(cacheBytes: null, slowness: 0));

        // Events that are still on their way belong to the recovery.
        await Task.Delay(TimeSpan.FromSeconds(2));
        var audits = await Task.WhenAll(
            Enum.GetValues<Kind>().Select(async kind => (Kind: kind, Found: await audit.RunAsync(kind))));
        if (audits[(int)Kind.Shipment].Found.FoundAt is { } delivered && delivered > recoveredAt)
        {
            Console.WriteLine($"  The calls were normal after {(recoveredAt - ended)?.TotalSeconds:F1} s.");
            recoveredAt = delivered;
        }

        Report(began, ended, audits.Select(static one => (one.Kind, one.Found.Missing)));
        return new(
            _load.Acknowledged.Count,
            _load.Failures.Sum(static one => one.Count),
            audits.Sum(static one => one.Found.Missing),
            (recoveredAt - ended)?.TotalSeconds)
        {
            Seconds = (ended - began).TotalSeconds,
        };
    }

    /// <summary>Returns when the backlog was done and the requests were normal; null if that takes too long.</summary>
    private async Task<TimeSpan?> WaitForRecoveryAsync(TimeSpan ended, Task<bool>? backlog)
    {
        if (backlog is not null && !await backlog)
        {
            return null;
        }

        for (var doneAt = _load.Now; _load.Now - ended < RecoveryMax + Calm; await Task.Delay(200))
        {
            var disturbedAt = _load.DisturbedAt;
            if (_load.Now - (disturbedAt > ended ? disturbedAt : ended) > Calm)
            {
                return disturbedAt > doneAt ? disturbedAt : doneAt;
            }
        }

        return null;
    }

    private void Report(TimeSpan began, TimeSpan ended, IEnumerable<(Kind Kind, int Missing)> audits)
    {
        Console.WriteLine(
            $"  The event has taken {(ended - began).TotalSeconds:F0} s, and the recovery and the audit " +
            $"{(_load.Now - ended).TotalSeconds:F0} s.");
        Console.WriteLine($"  Starts of each silo: {string.Join(' ', site.Silos.Select(silo => silo.Starts.Count))}");
        foreach (var same in _load.Failures.GroupBy(static one => one.Text.Split(':')[0]))
        {
            var text = same.First().Text.ReplaceLineEndings(" ");
            Console.WriteLine(
                $"  {string.Join(", ", same.Select(static one => one.Kind).Distinct().Order())}: " +
                $"{same.Sum(static one => one.Count)} failed from " +
                $"{(same.First().At - began).TotalSeconds:F0} to {(same.Last().At - began).TotalSeconds:F0} s. " +
                text[..Math.Min(text.Length, 200)]);
        }

        foreach (var (kind, missing) in audits.Where(static one => one.Missing > 0))
        {
            Console.WriteLine($"  {kind}: {missing} lost.");
        }
    }
}
