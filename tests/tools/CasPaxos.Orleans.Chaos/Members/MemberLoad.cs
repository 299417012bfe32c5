using System.Text;
using CasPaxos.Changes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Runtime.Messaging;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// The users of a cluster whose members change. They use busy registers, one that never rests, new ones, and grains.
/// There are also cold registers, which only a change of the members can bring to a new store (T-M1).
/// </summary>
internal sealed class MemberLoad(int seed) : IAsyncDisposable
{
    private const int Cold = 1000;
    private const int Busy = 60;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50); // Leaves CPU time to silos that start.

    private readonly CancellationTokenSource _stop = new();
    private readonly List<IHost> _hosts = [];
    private readonly List<IRegisterClient> _clients = [];
    private readonly List<LoadMeter> _histories = [];
    private readonly LoadMeter _cold = new();
    private readonly LoadMeter _grainCalls = new();
    private readonly long[] _tallies = new long[20];
    private readonly int[] _inDoubt = new int[20];
    private MixedLoad _busy = null!;
    private FreshLoad _fresh = null!;
    private IGrainFactory _grains = null!;
    private LoadMeter[] _meters = [];
    private Task _running = Task.CompletedTask;

    /// <summary>The number of successful operations and grain calls.</summary>
    public long Succeeded => _meters.Append(_grainCalls).Sum(meter => meter.Figures.Succeeded);

    /// <summary>About how many registers there are.</summary>
    public int Registers => Cold + (int)(_fresh.Meter.Figures.Succeeded / 2);

    /// <summary>They have all operations on registers, after the load has stopped.</summary>
    public IReadOnlyList<LoadMeter> Histories => _histories;

    public async Task StartAsync(IReadOnlyList<SiloProcess> silos)
    {
        await UseAsync(silos);
        await WriteColdAsync();
        await Task.WhenAll(_tallies.Select((_, grain) => _grains.GetGrain<ITallyGrain>(grain).RemindAsync()));
        _busy = new MixedLoad(_clients, Busy, workers: 4, seed) { Pause = Pause };
        _fresh = new FreshLoad(_clients, workers: 1, seed) { Pause = 2 * Pause };
        var hot = new MixedLoad([_clients[0]], registers: 1, workers: 1, seed, "hot/", firstWorker: 50)
        {
            Pause = TimeSpan.FromMilliseconds(5),
        };
        _meters = [_busy.Meter, _fresh.Meter, hot.Meter];
        _histories.AddRange([_busy.Meter, _fresh.Meter, hot.Meter, _cold]);
        _running = Task.WhenAll(
            _busy.RunAsync(_stop.Token), _fresh.RunAsync(_stop.Token), hot.RunAsync(_stop.Token), CallGrainsAsync());
        await Eventually.HoldsAsync(() => Task.FromResult(_grainCalls.Figures.Succeeded > _tallies.Length * 2));
    }

    /// <summary>Returns a load on the busy registers whose operations may fail. Its answers must be right.</summary>
    public async Task<MixedLoad> NewVictimsAsync(SiloProcess silo, string clusterId)
    {
        var client = (await ConnectAsync(silo, clusterId)).GetRequiredService<IRegisterClient>();
        var victims = new MixedLoad([client], Busy, workers: 2, seed, firstWorker: 100) { Pause = Pause };
        _histories.Add(victims.Meter);
        return victims;
    }

    /// <summary>Returns the longest gap and the failures of the registers since the last call.</summary>
    public GapsTaken Take() => GapsTaken.Of(_meters).With(GapsTaken.Of(_cold).OnlyFailures);

    /// <summary>The same for the calls of grains.</summary>
    public GapsTaken TakeGrainCalls() => GapsTaken.Of(_grainCalls);

    public Task WriteColdAsync() =>
        ForColdAsync(0, step: 1, () => new Change.Put(Encoding.UTF8.GetBytes($"{Guid.NewGuid():n}")));

    /// <summary>Reads a few cold registers. A read repairs its register, so most must stay unread.</summary>
    public Task ReadSomeColdAsync(int turn) => ForColdAsync(turn, step: 50, () => new Change.Read());

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _running;
    }

    /// <summary>Reads the registers and the grain states through new silos, and waits for every reminder.</summary>
    public async Task ReadAllAsync(IReadOnlyList<SiloProcess> silos)
    {
        await UseAsync(silos);
        await ForColdAsync(0, step: 1, () => new Change.Read());
        await _busy.ReadAllAsync();
        for (var grain = 0; grain < _tallies.Length; grain++)
        {
            await Eventually.HoldsAsync(_grains.GetGrain<ITallyGrain>(grain).WasRemindedAsync);
            await CallAsync(grain);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _hosts.ForEach(host => host.Dispose());
        _stop.Dispose();
    }

    private async Task UseAsync(IReadOnlyList<SiloProcess> silos)
    {
        _clients.Clear();
        foreach (var silo in silos)
        {
            var services = await ConnectAsync(silo, SiloProcessCluster.ClusterId);
            _clients.Add(services.GetRequiredService<IRegisterClient>());
            _grains = services.GetRequiredService<IGrainFactory>();
        }
    }

    private async Task<IServiceProvider> ConnectAsync(SiloProcess silo, string clusterId)
    {
        _hosts.Add(SiloClients.Build(clusterId, [silo.Gateway], client => client
            .Configure<GrainRegisterClientOptions>(options => options.Token = MemberCluster.Token)));
        await _hosts[^1].StartAsync();
        return _hosts[^1].Services;
    }

    private Task ForColdAsync(int first, int step, Func<Change> newChange) => Parallel.ForEachAsync(
        Enumerable.Range(0, Cold).Where(number => number % step == first % step),
        new ParallelOptions { MaxDegreeOfParallelism = 16 },
        async (number, stop) =>
        {
            var (key, change) = (new RegisterKey($"cold/{number}"), newChange());
            var start = _cold.Begin(key.Text);
            _cold.End($"cold {number}", key.Text, change, await _clients[0].ExecuteAsync(key, change, stop), start);
        });

    private async Task CallGrainsAsync()
    {
        for (var call = 0; !_stop.IsCancellationRequested; call++)
        {
            await CallAsync(call % _tallies.Length);
            await Task.Delay(Pause);
        }
    }

    /// <summary>Calls a grain. Nobody else does, so a wrong number fails the run.</summary>
    private async Task CallAsync(int grain)
    {
        var start = _grainCalls.Begin($"grain {grain}");
        Outcome outcome = new Outcome.Applied(ETag.Absent, Snapshot.Absent);
        try
        {
            var (least, most) = (_tallies[grain] + 1, _tallies[grain] + ++_inDoubt[grain]);
            _tallies[grain] = await _grains.GetGrain<ITallyGrain>(grain).AddAsync();
            _inDoubt[grain] = 0;
            Expect.That(
                _tallies[grain] >= least && _tallies[grain] <= most,
                $"grain {grain} has counted {_tallies[grain]}, not {least} to {most}");
        }
        catch (Exception failure) when (failure is OrleansException or TimeoutException)
        {
            // A silo that fails may excuse a lost message, but no error of the storage.
            Expect.That(
                failure is TimeoutException or OrleansMessageRejectionException or ConnectionFailedException,
                $"grain {grain} has failed: {failure}");
            outcome = new Outcome.Unavailable(failure.Message);
        }

        _grainCalls.End("the caller of grains", $"grain {grain}", new Change.Increment(1), outcome, start);
    }
}
