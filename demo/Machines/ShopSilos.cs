using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Demo;

/// <summary>The shop's processes on the machines.</summary>
/// <param name="room">The machines.</param>
/// <param name="shop">Starts the processes.</param>
/// <param name="customers">Asks for their health.</param>
/// <param name="first">The nodes that the settings name, whichever are members by now.</param>
internal sealed class ShopSilos(MachineRoom room, ShopOperator shop, Customers customers, string[] first)
{
    /// <summary>The machine on which commands are typed.</summary>
    public const string Office = "office";

    private readonly ConcurrentDictionary<string, SiloProcess> _running = [];

    public MachineRoom Room => room;

    public ShopOperator Operator => shop;

    public Customers Customers => customers;

    public string[] Running => [.. _running.Keys.Order()];

    public IPAddress[] Addresses => [.. Running.Select(room.AddressOf)];

    public void Start(params string[] machines) =>
        Array.ForEach(machines, machine => _running[machine] = shop.StartNode(machine, first));

    public void StartClient(string[] nodes) => _running[Office] = shop.StartClient(Office, nodes);

    /// <summary>Returns the process of a machine, which the caller ends.</summary>
    public SiloProcess Take(string machine) => _running.TryRemove(machine, out var silo)
        ? silo
        : throw new InvalidOperationException($"No shop runs on {machine}.");

    public async Task StopAsync(string[] machines)
    {
        var exitCodes = await Task.WhenAll(machines.Select(machine => Take(machine).StopAsync()));
        if (exitCodes.Any(exitCode => exitCode != 0))
        {
            throw new InvalidOperationException($"The silos have the exit codes {string.Join(", ", exitCodes)}.");
        }
    }

    public async Task WaitUntilListeningAsync()
    {
        foreach (var (machine, silo) in _running)
        {
            await silo.WaitUntilListeningAsync(new Uri(ShopOperator.UrlOf($"{room.AddressOf(machine)}")));
        }
    }

    public async Task WaitUntilHealthyAsync()
    {
        foreach (var machine in Running)
        {
            await Eventually.ReachedAsync(
                () => _running.FirstOrDefault(each => each.Value.Id is null).Key is { } ended
                    ? throw new InvalidOperationException($"The shop on {ended} has ended.")
                    : customers.HealthAsync(room.AddressOf(machine)),
                health => health == "Healthy");
        }

        Story.Note($"/health/ready says Healthy on {string.Join(", ", Running)}");
    }
}
