using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using Store;

namespace CasPaxos.Orleans.Chaos.Strain;

/// <summary>Sends numbered requests, and keeps their outcomes. Safe for concurrent use.</summary>
internal sealed class Load(StrainSite site)
{
    /// <summary>A steady request that takes longer is not normal.</summary>
    private static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(3);

    private static readonly Kind[] SteadyKinds =
    [
        Kind.Order, Kind.Invoice, Kind.Shipment, Kind.Order, Kind.Draft, Kind.Transfer, Kind.Order, Kind.Job,
        Kind.Shipment, Kind.Order, Kind.Reminder,
    ];

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly int[] _next = new int[Enum.GetValues<Kind>().Length];
    private readonly ConcurrentDictionary<Task, TimeSpan> _open = [];
    private readonly ConcurrentQueue<(Kind Kind, int Number, int Silo)> _acknowledged = [];
    private readonly ConcurrentQueue<(TimeSpan At, Kind Kind, int Count, string Text)> _failures = [];
    private long _disturbedTicks;

    public TimeSpan Now => _clock.Elapsed;

    /// <summary>When the last steady request has ended that failed or was slow; now if a slow one is open.</summary>
    public TimeSpan DisturbedAt => _open.Any(open => Now - open.Value > SlowAfter)
        ? Now
        : new(Interlocked.Read(ref _disturbedTicks));

    public IReadOnlyCollection<(Kind Kind, int Number, int Silo)> Acknowledged => _acknowledged;

    public IEnumerable<(TimeSpan At, Kind Kind, int Count, string Text)> Failures => _failures;

    /// <summary>Sends 25 requests a second, whether or not the earlier ones have ended.</summary>
    public Task RunSteadilyAsync(CancellationToken stop) => RunAtRateAsync(
        rate: 25,
        async sent =>
        {
            var began = Now;
            var request = SendAsync(SteadyKinds[sent % SteadyKinds.Length]);
            _open[request] = began;
            if (!await request || Now - began > SlowAfter)
            {
                Interlocked.Exchange(ref _disturbedTicks, Now.Ticks);
            }

            _open.TryRemove(request, out _);
        },
        stop);

    /// <summary>Starts requests at a rate until it is stopped, and then waits for them.</summary>
    public async Task RunAtRateAsync(int rate, Func<int, Task> send, CancellationToken stop)
    {
        List<Task> requests = [];
        for (var began = Now; !stop.IsCancellationRequested; await Task.Delay(20, CancellationToken.None))
        {
            while (requests.Count < rate * (Now - began).TotalSeconds)
            {
                requests.Add(send(requests.Count));
            }
        }

        await Task.WhenAll(requests);
    }

    /// <summary>Divides requests among the silos that get any.</summary>
    public Task SpreadAsync(Kind kind, int count, int callers, DateTimeOffset due = default) =>
        Task.WhenAll(Enumerable.Range(0, StrainSite.Worker).Select(part =>
            SendAsync(kind, (count + part) / StrainSite.Worker, callers / StrainSite.Worker + 1, due: due)));

    /// <summary>Lets one silo run requests, so many at a time. Returns true if all are acknowledged.</summary>
    public async Task<bool> SendAsync(
        Kind kind, int count = 1, int callers = 1, SiloProcess? silo = null, DateTimeOffset due = default)
    {
        var first = Interlocked.Add(ref _next[(int)kind], count) - count;
        Answer answer;
        try
        {
            using var content = await StrainSite.PostAsync(
                silo ?? site.ChooseEntrance(),
                $"run/{kind}?first={first}&count={count}&callers={callers}&due={due.ToUnixTimeMilliseconds()}");
            answer = (await content.ReadFromJsonAsync<Answer>())!;
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            answer = new([.. Enumerable.Repeat(-1, count)], failure.GetBaseException().Message);
        }

        foreach (var (place, holder) in answer.Silos.Index().Where(static one => one.Item >= 0))
        {
            _acknowledged.Enqueue((kind, first + place, holder));
        }

        if (answer.Failure is not null)
        {
            _failures.Enqueue((Now, kind, answer.Silos.Count(static holder => holder < 0), answer.Failure));
        }

        return answer.Failure is null;
    }
}
