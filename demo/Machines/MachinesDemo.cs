using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Demo;

/// <summary>
/// Shows the life of an ordinary application on three machines. It is built from the packages, and has the lines and
/// the production settings of the manual. It loses a machine, gets a replacement, stops, starts, and has all its data.
/// </summary>
internal sealed class MachinesDemo(MachineRoom room, ShopOperator shop, Customers customers)
{
    private const string Lost = "node1";
    private const string Spare = "node3";
    private const string Office = "office";

    private static readonly string[] First = ["node0", Lost, "node2"];
    private static readonly string[] Later = ["node0", Spare, "node2"];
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
            await demo.LoseAsync();
            await demo.ReplaceAsync();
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
        Step($"Starting the shop on {string.Join(", ", First)}, each with its data in {ShopOperator.DataDirectory}");
        if (!shop.HasRealDisks)
        {
            Note($"The temporary folder is on {room.FileSystem}, so the nodes need AllowAnyFileSystem.");
        }

        Start(First);
        await WaitUntilListeningAsync();
        await shop.InitializeAsync(Office, First);
        await WaitUntilHealthyAsync();
        Step("Customers put apples into their baskets");
        await ServeAsync("apples");
    }

    private async Task LoseAsync()
    {
        Step($"{Lost} is lost with its disk. Customers add pears, and wait until Orleans has declared its silo dead");
        _running.Remove(Lost, out var lost);
        await room.DestroyAsync(Lost, lost!);
        await ServeAsync("pears");
    }

    private async Task ReplaceAsync()
    {
        Step($"{Spare} starts with an empty disk, and takes the place of {Lost}");
        Start([Spare]);
        await shop.CommandAsync(Office, First[0], "cluster show");
        await WaitUntilListeningAsync();
        await shop.CommandAsync(
            Office,
            First[0],
            $"cluster replace --slot {Array.IndexOf(First, Lost)} --with {ShopOperator.UrlOf(Spare)}");
        await WaitUntilHealthyAsync();
        Step("Customers add plums");
        await ServeAsync("plums");
    }

    private async Task RestartAsync()
    {
        Step("Customers leave wishes, which grains store only at their deactivation. Then all silos get SIGTERM");
        await customers.WishAsync(Addresses[0]);
        var exitCodes = await Task.WhenAll(_running.Values.Select(silo => silo.StopAsync()));
        if (exitCodes.Any(exitCode => exitCode != 0))
        {
            throw new InvalidOperationException($"The silos have the exit codes {string.Join(", ", exitCodes)}.");
        }

        Step($"All silos have ended. They start again; the settings of the two old ones still name {Lost}");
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
            _running[machine] = shop.StartNode(machine, machine == Spare ? Later : First);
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
