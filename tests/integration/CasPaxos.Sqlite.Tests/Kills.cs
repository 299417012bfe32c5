using System.Diagnostics;
using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// Several processes write to one store, one after the other. Each is killed at another step: before, during or after a
/// write, a truncation or a sync of one of the files.
/// </summary>
internal static class Kills
{
    /// <summary>Small, so that a commit has few steps.</summary>
    private const int ValueLength = 100;

    /// <summary>The distance between the counters of two batches. Every third prepare raises the ceiling.</summary>
    private const long Stride = 400_000;

    private static readonly string[] Keys = ["a", "b", "c"];

    /// <summary>Kills processes, and checks the store after each of them.</summary>
    /// <param name="lives">How many processes.</param>
    /// <param name="seed">The seed for the part of a step that is done.</param>
    /// <returns>How many batches were answered in all.</returns>
    /// <exception cref="InvalidOperationException">
    /// An answered change or promise is lost, or the store shows half a batch.
    /// </exception>
    public static async Task<int> RunAsync(int lives, int seed)
    {
        var random = new Random(seed);
        await using var stores = await TestStores.CreateAsync(configure: Small);
        await stores.Acceptor.AskAsync([.. Keys.Select(key => AcceptOf(key, 1))], default);
        var (held, from, answered) = (1L, 2L, 0);
        for (var life = 0; life < lives; life++)
        {
            await stores.CloseAsync();

            // One step after the other, beginning with the opening. Some kills come much later, when the log moves into
            // the file.
            var step = life % 5 == 4 ? random.Next(200, 600) : life + 1;
            var part = random.Next(3);
            var lines = (await LiveAsync(stores, from, step, part)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
            stores.Open();

            // The answers alternate: a promise, and then a batch.
            var (promises, batches) = ((lines.Length + 1) / 2, lines.Length / 2);
            var (told, unanswered) = (batches == 0 ? held : from + batches - 1, from + batches);
            var seen = await SeeAsync(stores.Acceptor);
            var isPromiseKept = promises == 0 || await stores.Acceptor.AcceptAsync(
                "promised", B(((from + promises - 1) * Stride) - 1), "late") is AcceptorReply.Refused;
            if (seen.Distinct().Count() != 1 || (seen[0] != told && seen[0] != unanswered) || !isPromiseKept)
            {
                throw new InvalidOperationException(
                    $"seed {seed}, killed at step {step}, part {part}/2: {told} was answered, the store holds " +
                    $"{string.Join(", ", seen)}; the last promise is kept: {isPromiseKept}");
            }

            (held, from, answered) = (seen[0], unanswered + 5, answered + batches); // Above the ceiling.
        }

        return answered;
    }

    /// <summary>Opens the store in a process that is killed at a step. Returns true if it has opened before.</summary>
    public static async Task<bool> OpenAsync(TestStores stores, int killAt)
    {
        var (opened, output) = await Processes.TryRunAsync(Processes.Command(
            "dotnet", typeof(Kills).Assembly.Location, "open", stores.Options[0].Path, $"{killAt}"));
        return output.Trim() == (opened ? "opened" : "") ? opened : throw new InvalidOperationException(output);
    }

    /// <summary>Returns a disk that ends this process at a step.</summary>
    /// <param name="killAt">The step.</param>
    /// <param name="part">The part of that step that is done: 0, 1 or 2 halves.</param>
    public static FaultyFiles KillingAt(long killAt, int part) => new()
    {
        Fail = step => step.Number == killAt + (part == 2 ? 1 : 0) && step.Kind != StepKind.Read
            ? new FileFault(Code: 10, Part: part * 0.5, Kills: true)
            : null,
    };

    /// <summary>Promises and writes in turn until the process is killed. Prints each answer.</summary>
    /// <param name="path">The file of the store.</param>
    /// <param name="from">The first batch.</param>
    /// <param name="killAt">The step at which the process ends.</param>
    /// <param name="part">The part of that step that is done: 0, 1 or 2 halves.</param>
    public static async Task LiveAsync(string path, long from, long killAt, int part)
    {
        using var files = KillingAt(killAt, part);
        var options = Small(TestStores.OptionsFor(path)) with { Files = files };
        var identity = await SharedStore.UseAsync(options, store => Task.FromResult(store.Identity));
        await using var acceptor = new SqliteAcceptor(
            options, identity.Configuration!, slot: 0, new SlotServers(sharingAllowed: true));
        await using var output = new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = true };
        for (var i = from; ; i++)
        {
            Assert.IsType<AcceptorReply.Promised>(await acceptor.PrepareAsync("promised", B(i * Stride)));
            await output.WriteAsync($"promised {i}\n");
            var replies = await acceptor.AskAsync([.. Keys.Select(key => AcceptOf(key, i))], default);
            Assert.All(replies, reply => Assert.IsType<AcceptorReply.Accepted>(reply));
            await output.WriteAsync($"accepted {i}\n");
        }
    }

    private static SqliteAcceptorOptions Small(SqliteAcceptorOptions options) =>
        options with { LogBytesMax = 1 << 20 };

    /// <summary>One register changes between a small value and one that bypasses the recent rows.</summary>
    private static string ValueOf(string key, long i) =>
        new((char)('a' + (i % 26)), key == "c" && i % 4 != 0 ? 9_000 : ValueLength);

    private static AcceptorCall AcceptOf(string key, long i) => AcceptCall(key, B(i * Stride), ValueOf(key, i));

    private static async Task<string> LiveAsync(TestStores stores, long from, int killAt, int part)
    {
        string[] arguments =
        [
            typeof(Kills).Assembly.Location, "live", stores.Options[0].Path,
            .. new[] { from, killAt, part }.Select(number => number.ToString(CultureInfo.InvariantCulture)),
        ];
        using var process = Process.Start(
            new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var errors = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode == 128 + 9
            ? output
            : throw new InvalidOperationException($"It ended by itself, {process.ExitCode}: {await errors}");
    }

    private static async Task<List<long>> SeeAsync(SqliteAcceptor acceptor)
    {
        var seen = new List<long>();
        foreach (var key in Keys)
        {
            var report = Assert.IsType<AcceptorReply.Report>(await acceptor.ReadAsync(key));
            seen.Add(report.AcceptedBallot.Counter / Stride);
            AssertEqual(new AcceptorReply.Report(B(seen[^1] * Stride), Bytes(ValueOf(key, seen[^1]))), report);
        }

        return seen;
    }
}
