using System.Globalization;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Writes registers whose needs are measured.</summary>
internal static class CapacityLoad
{
    public const int KeyBytes = 32;

    /// <summary>
    /// Writes to an embedded store, and prints the sizes of the memory, a record, the log and the file. It is a process
    /// of its own, because other tests take and free memory too.
    /// </summary>
    /// <param name="arguments">The numbers of <see cref="WriteAsync"/>.</param>
    public static async Task<int> RunAsync(string[] arguments)
    {
        var numbers = Array.ConvertAll(arguments, text => int.Parse(text, CultureInfo.InvariantCulture));
        await using var scope = new TestScope();
        var folder = new DirectoryInfo(scope.PathOf());
        var options = new SqliteAcceptorOptions
        {
            Path = Path.Combine(folder.FullName, "registers.db"),
            AllowAnyFileSystem = true,
            GenerationBytes = 16 * 1024, // Otherwise the rows of this small test would all be recent ones.
            JournalBytesMin = 0, // The page counts the least size of the journal by itself.
        };
        var (configuration, _) = await ClusterSlots.InitializeAsync(
            [new SqliteSlotStore(options, 0)], new ClusterInit(null, null, false, true), default);
        await using (var acceptor = new SqliteAcceptor(options, configuration, 0, new SlotServers(true)))
        {
            var client = new RegisterClient(configuration, [acceptor], options: PatientOptions.Client);
            await client.IncrementAsync(new RegisterKey("warm-up"));
            var before = GC.GetTotalMemory(forceFullCollection: true);
            await WriteAsync(client, numbers[0], numbers[1], numbers[2]);
            Console.WriteLine(GC.GetTotalMemory(forceFullCollection: true) - before);
            GC.KeepAlive(client);
            var page = await acceptor.ScanAsync(new ScanRequest(1, "", null, 1) { WithValues = true }, default);
            Console.WriteLine(page.Rows[0].Value.Length);
            Console.WriteLine(folder.GetFiles().Where(file => file.Extension != ".db").Sum(file => file.Length));
        }

        Console.WriteLine(new FileInfo(options.Path).Length);
        return 0;
    }

    /// <summary>Writes random values to the same random keys, so many times.</summary>
    public static async Task WriteAsync(IRegisterClient client, int count, int bytes, int changes)
    {
        for (var done = 0; done < changes; done++)
        {
            await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (i, stop) =>
            {
                var (key, value) = (new RegisterKey(new Random(i).GetHexString(KeyBytes)), new byte[bytes]);
                Random.Shared.NextBytes(value);

                // On a busy machine a write can run out of time. If it had no effect, it changes no measurement.
                Assert.IsType<Outcome.Applied>(await Eventually.ReachedAsync(
                    () => client.PutAsync(key, value, stop), static outcome => outcome is not Outcome.Unavailable));
            });
        }
    }
}
