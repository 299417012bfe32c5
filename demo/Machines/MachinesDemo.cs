using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Demo;

/// <summary>
/// Shows the life of an ordinary application on three machines and a spare. It is built from the packages, and has the
/// lines and the production settings of the manual. It loses a disk and then a machine, and heals itself each time.
/// Then it stops, starts, and has all its data.
/// </summary>
internal sealed class MachinesDemo(MachineRoom room, ShopOperator shop, Customers customers)
{
    private const string Lucky = "node0";
    private const string Wiped = "node1";
    private const string Lost = "node2";
    private const string Spare = "node3";
    private const string Office = "office";

    private static readonly string[] First = [Lucky, Wiped, Lost];
    private static readonly string[] Later = [Lucky, Wiped, Spare];
    private static readonly long Began = Stopwatch.GetTimestamp();

    private readonly Dictionary<string, SiloProcess> _running = [];

    private IPAddress[] Addresses => [.. _running.Keys.Select(room.AddressOf)];

    public static async Task<bool> RunAsync()
    {
        if (await SiloNetwork.SkipReasonAsync() is { } reason)
        {
            DemoRun.Say($"--machines needs root on Linux, and iproute2, to create its machines. {reason}");
            return false;
        }

        using var feed = new LocalFeed();
        using var customers = new Customers();
        await using var room = await MachineRoom.CreateAsync([.. First, Spare, Office]);
        try
        {
            Step("Packing the libraries, and building demo/Consumers/Shop from the packages");
            await feed.PackAsync();
            var program = await feed.BuildAsync(Checkout.PathOf("demo", "Consumers", "Shop"));
            var demo = new MachinesDemo(room, new ShopOperator(room, Path.Combine(program, "Shop.dll")), customers);
            await demo.SetUpAsync();
            await demo.LoseDiskAsync();
            await demo.LoseMachineAsync();
            await demo.RestartAsync();
            Step("PASSED: the application has all its data");
            return true;
        }
        catch (Exception failure) when (failure is InvalidOperationException or TimeoutException
            or HttpRequestException or TaskCanceledException or SocketException)
        {
            DemoRun.Say(string.Join('\n', room.LastWords()));
            Step($"FAILED: {failure.Message}");
            return false;
        }
    }

    private static void Step(string line) =>
        DemoRun.Say($"{Stopwatch.GetElapsedTime(Began).TotalSeconds,5:N0} s  {line}");

    private static void Note(string line) => DemoRun.Say($"         {line}");

    private async Task SetUpAsync()
    {
        Step($"Starting the shop on {string.Join(", ", First)}, and on {Spare} as a spare");
        if (!shop.HasRealDisks)
        {
            Note($"The temporary folder is on {room.FileSystem}, so the nodes need AllowAnyFileSystem.");
        }

        Start([.. First, Spare]);
        await WaitUntilListeningAsync();
        await shop.InitializeAsync(Office, First);
        await WaitUntilHealthyAsync();
        await shop.CommandAsync(Office, Lucky, "cluster auto");
        Step("Customers put apples into their baskets");
        await ServeAsync("apples");
    }

    private async Task LoseDiskAsync()
    {
        Step($"{Wiped} crashes, and starts again with an empty disk. Customers add pears");
        _running.Remove(Wiped, out var wiped);
        await room.WipeAsync(Wiped, wiped!);
        Start([Wiped]);
        await customers.AddAsync("pears", [room.AddressOf(Lucky), room.AddressOf(Lost)]);
        await ProveHealedAsync(newest: Wiped, other: Lost);
    }

    private async Task LoseMachineAsync()
    {
        Step($"{Lost} is lost for good. Customers add plums. Its place is kept for {ShopOperator.ReplaceAfter}");
        _running.Remove(Lost, out var lost);
        await room.DestroyAsync(Lost, lost!);
        await ServeAsync("plums");
        await ProveHealedAsync(newest: Spare, other: Wiped);
        await shop.CommandAsync(Office, Lucky, "cluster history");
    }

    /// <summary>With two nodes left, the newest one is a part of every quorum. The command only asks.</summary>
    private async Task ProveHealedAsync(string newest, string other)
    {
        await WaitUntilHealthyAsync();
        Step($"Nobody has typed a command, and the cluster has filled {newest}");
        await shop.CommandAsync(Office, newest, "status --may-stop");
        Step($"Only {newest} and {other} keep running");
        string[] others = [.. _running.Keys.Except([newest, other])];
        await StopAsync(others);
        Note(await customers.CheckAsync(room.AddressOf(newest)));
        Step($"Starting {string.Join(" and ", others)} again");
        Start(others);
        await WaitUntilHealthyAsync();
    }

    private async Task RestartAsync()
    {
        Step("Customers leave wishes, which grains store only at their deactivation. Then all silos get SIGTERM");
        await customers.WishAsync(Addresses[0]);
        await StopAsync(Later);
        Step($"All silos have ended. They start again; their settings still name {Lost}");
        Start(Later);
        await WaitUntilHealthyAsync();
        Step($"An Orleans client on the machine {Office} reads every basket");
        _running[Office] = shop.StartClient(Office, Later);
        await WaitUntilHealthyAsync();
        Note(await customers.CheckAsync(room.AddressOf(Office)));
    }

    private void Start(string[] machines)
    {
        foreach (var machine in machines)
        {
            _running[machine] = shop.StartNode(machine, First);
        }
    }

    private async Task StopAsync(string[] machines)
    {
        var exitCodes = await Task.WhenAll(machines.Select(machine => _running[machine].StopAsync()));
        Array.ForEach(machines, machine => _running.Remove(machine));
        if (exitCodes.Any(exitCode => exitCode != 0))
        {
            throw new InvalidOperationException($"The silos have the exit codes {string.Join(", ", exitCodes)}.");
        }
    }

    private async Task ServeAsync(string item)
    {
        await customers.AddAsync(item, Addresses);
        Note(await customers.CheckAsync(Addresses[^1]));
    }

    private async Task WaitUntilListeningAsync()
    {
        foreach (var (machine, silo) in _running)
        {
            await silo.WaitUntilListeningAsync(new Uri(ShopOperator.UrlOf($"{room.AddressOf(machine)}")));
        }
    }

    private async Task WaitUntilHealthyAsync()
    {
        foreach (var machine in _running.Keys)
        {
            await Eventually.ReachedAsync(
                () => _running.FirstOrDefault(each => each.Value.Id is null).Key is { } ended
                    ? throw new InvalidOperationException($"The shop on {ended} has ended.")
                    : customers.HealthAsync(room.AddressOf(machine)),
                health => health == "Healthy");
        }

        Note($"/health/ready says Healthy on {string.Join(", ", _running.Keys.Order())}");
    }
}
