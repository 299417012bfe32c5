using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Net;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Bench;

/// <summary>A node of an application that grows, in a process of this program.</summary>
internal static class TeamSilo
{
    public const string Command = "team-silo";
    public const int NodePort = 7070;
    public const int GatewayPort = 30_000;

    /// <summary>
    /// While this file is beside the data directory, it has the most rows that a store writes in a second.
    /// </summary>
    public const string LimitFile = "limit";

    /// <summary>Runs the silo until the process is killed.</summary>
    /// <param name="arguments">The data directory, the placement, the own IP address, and the first nodes.</param>
    public static async Task RunAsync(string[] arguments)
    {
        using var limit = LimitStore(Path.Combine(arguments[0], "..", LimitFile));
        using var host = new HostBuilder()
            .ConfigureLogging(logging => logging.AddSimpleConsole(console => console.TimestampFormat = "HH:mm:ss ")
                .SetMinimumLevel(LogLevel.Warning))
            .UseOrleans(silo => silo
                .ConfigureEndpoints(IPAddress.Parse(arguments[2]), siloPort: 11_111, GatewayPort)
                .UseCasPaxosCluster(options =>
                {
                    (options.DataDirectory, options.Node) = (arguments[0], $"http://{arguments[2]}:{NodePort}");
                    Array.ForEach(arguments[3..], options.Nodes.Add);
                    options.ClusterSecrets.Add(TestNodes.ClusterSecret);
                    options.AllowSharedServer = options.AllowAnyFileSystem = options.CanBeSpare = true;
                    options.PlaceGrainsNearState = bool.Parse(arguments[1]);
                })
                .AddCasPaxos(static (CasPaxosOptions registers) => registers.AllowOpenSiloPort = true)
                .AddCasPaxosGrainStorageAsDefault())
            .Build();
        await host.StartAsync();
        Console.WriteLine(ApplicationSilo.Started);
        await host.WaitForShutdownAsync();
    }

    /// <summary>The store's only writer reports each commit, so a listener that sleeps acts like a slow disk.</summary>
    private static MeterListener LimitStore(string file)
    {
        var (clock, due) = (Stopwatch.StartNew(), TimeSpan.Zero);
        var listener = new MeterListener
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (instrument.Name == "caspaxos.store.rows.written")
                {
                    self.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>((_, rows, _, _) =>
        {
            if (File.Exists(file))
            {
                // The commit's own time counts towards the limit, and an idle store saves up only a little.
                var limit = double.Parse(File.ReadAllText(file), CultureInfo.InvariantCulture);
                var earliest = clock.Elapsed - TimeSpan.FromMilliseconds(20);
                due = (due > earliest ? due : earliest) + TimeSpan.FromSeconds(rows / limit);
                Thread.Sleep(Math.Max(0, (int)(due - clock.Elapsed).TotalMilliseconds));
            }
        });
        listener.Start();
        return listener;
    }
}
