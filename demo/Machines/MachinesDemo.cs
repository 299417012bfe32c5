using static CasPaxos.Demo.ShopSilos;
using static CasPaxos.Demo.Story;

namespace CasPaxos.Demo;

/// <summary>
/// Shows the life of an ordinary application on three machines and a spare. It is built from the packages, and has the
/// lines and the production settings of the manual. It loses a disk and then a machine, and heals itself each time.
/// Then it stops, starts, and has all its data.
/// </summary>
internal sealed class MachinesDemo(ShopSilos silos, MachineRoom room, ShopOperator shop, Customers customers)
{
    private const string Lucky = "node0";
    private const string Wiped = "node1";
    private const string Lost = "node2";
    private const string Spare = "node3";

    private static readonly string[] First = [Lucky, Wiped, Lost];
    private static readonly string[] Later = [Lucky, Wiped, Spare];

    public static Task<bool> RunAsync() => Story.RunAsync("--machines", [.. First, Spare, Office], First, async silos =>
    {
        var demo = new MachinesDemo(silos, silos.Room, silos.Operator, silos.Customers);
        await demo.SetUpAsync();
        await demo.LoseDiskAsync();
        await demo.LoseMachineAsync();
        await demo.RestartAsync();
        return "the application has all its data";
    });

    private async Task SetUpAsync()
    {
        Step($"Starting the shop on {string.Join(", ", First)}, and on {Spare} as a spare");
        shop.ReplaceAfter = "00:00:45";
        silos.Start([.. First, Spare]);
        await silos.WaitUntilListeningAsync();
        await shop.InitializeAsync(Office, First);
        await silos.WaitUntilHealthyAsync();
        await shop.CommandAsync(Office, Lucky, "cluster auto");
        Step("Customers put apples into their baskets");
        await ServeAsync("apples");
    }

    private async Task LoseDiskAsync()
    {
        Step($"{Wiped} crashes, and starts again with an empty disk. Customers add pears");
        await room.WipeAsync(Wiped, silos.Take(Wiped));
        silos.Start(Wiped);
        await customers.AddAsync("pears", [room.AddressOf(Lucky), room.AddressOf(Lost)]);
        await ProveHealedAsync(newest: Wiped, other: Lost);
    }

    private async Task LoseMachineAsync()
    {
        Step($"{Lost} is lost for good. Customers add plums. Its place is kept for {shop.ReplaceAfter}");
        await room.DestroyAsync(Lost, silos.Take(Lost));
        await ServeAsync("plums");
        await ProveHealedAsync(newest: Spare, other: Wiped);
        await shop.CommandAsync(Office, Lucky, "cluster history");
    }

    /// <summary>With two nodes left, the newest one is a part of every quorum. The command only asks.</summary>
    private async Task ProveHealedAsync(string newest, string other)
    {
        await silos.WaitUntilHealthyAsync();
        Step($"Nobody has typed a command, and the cluster has filled {newest}");
        await shop.CommandAsync(Office, newest, "status --may-stop");
        Step($"Only {newest} and {other} keep running");
        string[] others = [.. silos.Running.Except([newest, other])];
        await silos.StopAsync(others);
        Note(await customers.CheckAsync(room.AddressOf(newest)));
        Step($"Starting {string.Join(" and ", others)} again");
        silos.Start(others);
        await silos.WaitUntilHealthyAsync();
    }

    private async Task RestartAsync()
    {
        Step("Customers leave wishes, which grains store only at their deactivation. Then all silos get SIGTERM");
        await customers.WishAsync(silos.Addresses[0]);
        await silos.StopAsync(Later);
        Step($"All silos have ended. They start again; their settings still name {Lost}");
        silos.Start(Later);
        await silos.WaitUntilHealthyAsync();
        Step($"An Orleans client on the machine {Office} reads every basket");
        silos.StartClient(Later);
        await silos.WaitUntilHealthyAsync();
        Note(await customers.CheckAsync(room.AddressOf(Office)));
    }

    private async Task ServeAsync(string item)
    {
        await customers.AddAsync(item, silos.Addresses);
        Note(await customers.CheckAsync(silos.Addresses[^1]));
    }
}
