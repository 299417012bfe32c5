using System.CommandLine;
using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Runs workloads on logs through faults, the replacement of a node, and a restore.</summary>
internal sealed class EventRun(EventCluster cluster, IReadOnlyList<IWorkload> workloads, int faults, int seed)
    : IDisposable
{
    private readonly Random _random = new(seed);
    private readonly HttpClient _http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(20) };

    private enum Fault
    {
        Kill = Harm.Killed,
        Pause = Harm.Paused,
        Cut = Harm.Cut,
        Stop,
        KillAll,
    }

    public static Command CreateCommand(Option<int> seed)
    {
        var all = EventSilo.CreateWorkloads();
        var faults = new Option<int>("--faults")
        {
            Description = "The number of faults. Each five of them have one of each kind.",
            DefaultValueFactory = _ => 15,
        };
        var names = new Option<string[]>("--workloads")
        {
            Description = "What the application does.",
            DefaultValueFactory = _ => [.. all.Select(static workload => workload.Name)],
            AllowMultipleArgumentsPerToken = true,
        }.AcceptOnlyFromAmong([.. all.Select(static workload => workload.Name)]);
        var command = new Command(
            "events",
            "Numbers every event of an application on logs, while silos are killed, paused, cut off and stopped, a " +
            "node is replaced, and a backup is restored. The exit status is 1 if an acknowledged event is lost or " +
            "reordered.")
        {
            faults, names, seed,
        };
        command.SetAction(async parsed => await RunAsync(
            [.. all.Where(workload => parsed.GetValue(names)!.Contains(workload.Name))],
            parsed.GetValue(faults),
            parsed.GetValue(seed)) ? 0 : 1);
        return command;
    }

    public void Dispose() => _http.Dispose();

    private static async Task<bool> RunAsync(IReadOnlyList<IWorkload> workloads, int faults, int seed)
    {
        var reason = await SiloNetwork.SkipReasonAsync();
        Report($"Seed {seed}." + (reason is null ? "" : $" Silos are paused instead of cut off. {reason}"));
        await using var network = reason is null ? await SiloNetwork.CreateAsync(EventCluster.Places) : null;
        var address = $"http://{network?.Host ?? IPAddress.Loopback}:{FreePorts.Next()}";
        await using var witness = await StartWitnessAsync(address, workloads);
        var cluster = new EventCluster(network, new()
        {
            ["Witness"] = address,
            ["Workloads"] = string.Join(' ', workloads.Select(static workload => workload.Name)),
        });
        try
        {
            using var run = new EventRun(cluster, workloads, faults, seed);
            await run.RunAsync();
        }
        catch (Exception failure) when (failure is InvalidOperationException or TimeoutException)
        {
            Report($"PROBLEM {failure.Message}\nThe logs are in {cluster.Folder}.");
            return false;
        }
        finally
        {
            await cluster.DisposeAsync();
        }

        cluster.Folder.Delete(recursive: true);
        return true;
    }

    private static async Task<WebApplication> StartWitnessAsync(string address, IReadOnlyList<IWorkload> workloads)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        var app = builder.Build();
        app.Urls.Add(address);
        app.MapPost("/{name}", async (string name, HttpRequest request) =>
        {
            using var body = new StreamReader(request.Body);
            workloads.Single(workload => workload.Name == name).Observe(await body.ReadToEndAsync());
        });
        await app.StartAsync();
        return app;
    }

    private static void Report(string text) => Console.WriteLine($"{DateTime.Now:HH:mm:ss}  {text}");

    private async Task RunAsync()
    {
        await cluster.StartAsync();
        await UnderLoadAsync(async () =>
        {
            var kinds = Enum.GetValues<Fault>();
            for (var fault = 0; fault < faults; fault++)
            {
                _random.Shuffle(fault % kinds.Length == 0 ? kinds : []);
                await CauseAsync(kinds[fault % kinds.Length], cluster.Nodes[_random.Next(cluster.Nodes.Count)]);
            }

            Report("A node is lost and replaced.");
            await cluster.ReplaceAsync(cluster.Nodes[_random.Next(cluster.Nodes.Count)]);
            Report("A backup is made.");
            workloads.ToList().ForEach(static workload => workload.OnBackup());
            await cluster.BackUpAsync();
        });
        Report("The backup is restored.");
        await cluster.RestoreAsync(() => workloads.ToList().ForEach(static workload => workload.OnRestored()));
        await UnderLoadAsync(static () => Task.CompletedTask);
    }

    private async Task UnderLoadAsync(Func<Task> disturb)
    {
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(workloads.Select(workload => workload.RunAsync(SilosOf(workload), stop.Token)));
        try
        {
            await Task.Delay(TimeSpan.FromSeconds(3));
            await disturb();
            await Task.Delay(TimeSpan.FromSeconds(3));
        }
        finally
        {
            await stop.CancelAsync();
        }

        await load;
        foreach (var workload in workloads)
        {
            Report($"{workload.Name}: {await workload.CheckAsync(SilosOf(workload))}");
        }
    }

    private Silos SilosOf(IWorkload workload) => new(cluster, _http, workload.Name);

    private async Task CauseAsync(Fault fault, NodeStore node)
    {
        // Sometimes too short, and sometimes long enough, for the others to declare a silo dead.
        var duration = TimeSpan.FromSeconds(1 + _random.Next(14));
        var harm = fault is Fault.Stop or Fault.KillAll ? Harm.Killed : (Harm)fault;
        var victims = fault == Fault.KillAll ? cluster.Nodes : [node];
        Report($"{fault}{(fault == Fault.KillAll ? "" : $" silo {node.Place}")} for {duration.TotalSeconds} s.");
        await Task.WhenAll(victims.Select(one => fault == Fault.Stop ? one.StopAsync() : one.HurtAsync(harm)));
        await Task.Delay(duration);
        await Task.WhenAll(victims.Select(one => one.HealAsync(harm)));
        await cluster.WaitUntilReadyAsync();
        await Task.Delay(TimeSpan.FromSeconds(3));
    }

    /// <summary>The usual lifetime would take Ctrl+C and SIGTERM for itself, and the campaign would go on.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
