using System.Diagnostics;
using System.Net.Sockets;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Demo;

/// <summary>The frame of a demonstration with the shop on machines, and its output.</summary>
internal static class Story
{
    private static readonly long Began = Stopwatch.GetTimestamp();

    /// <summary>Makes the machines, builds the shop from the packages, and tells a story.</summary>
    /// <param name="option">The option of the command line that has asked for it.</param>
    /// <param name="machines">The names of all machines.</param>
    /// <param name="first">The nodes that the settings name.</param>
    /// <param name="tellAsync">Returns what it has shown, or throws.</param>
    public static async Task<bool> RunAsync(
        string option, string[] machines, string[] first, Func<ShopSilos, Task<string>> tellAsync)
    {
        if (await SiloNetwork.SkipReasonAsync() is { } reason)
        {
            DemoRun.Say($"{option} needs root on Linux, and iproute2, to create its machines. {reason}");
            return false;
        }

        using var feed = new LocalFeed();
        using var customers = new Customers();
        await using var room = await MachineRoom.CreateAsync(machines);
        try
        {
            Step("Packing the libraries, and building demo/Consumers/Shop from the packages");
            await feed.PackAsync();
            var program = await feed.BuildAsync(Checkout.PathOf("demo", "Consumers", "Shop"));
            var shop = new ShopOperator(room, Path.Combine(program, "Shop.dll"));
            if (!shop.HasRealDisks)
            {
                Note($"The temporary folder is on {room.FileSystem}, so the nodes need AllowAnyFileSystem.");
            }

            Step($"PASSED: {await tellAsync(new ShopSilos(room, shop, customers, first))}");
            return true;
        }
        catch (Exception failure) when (failure is InvalidOperationException or TimeoutException
            or HttpRequestException or TaskCanceledException or SocketException or RegisterException)
        {
            DemoRun.Say(string.Join('\n', room.LastWords()));
            Step($"FAILED: {failure.Message}");
            return false;
        }
    }

    public static void Step(string line) =>
        DemoRun.Say($"{Stopwatch.GetElapsedTime(Began).TotalSeconds,5:N0} s  {line}");

    public static void Note(string line) => DemoRun.Say($"         {line}");

    /// <summary>Prints the output of a command.</summary>
    public static void Quote(string output) =>
        DemoRun.Say(string.Join('\n', output.TrimEnd().Split('\n').Select(static line => $"           {line}")));
}
