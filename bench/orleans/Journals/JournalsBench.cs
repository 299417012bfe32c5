using System.CommandLine;
using System.Diagnostics;

namespace CasPaxos.Bench;

/// <summary>Measures journaled grains at several lengths. What is compared takes turns.</summary>
internal sealed class JournalsBench(Application nodes, Application adoNet, int rounds, JsonLines json)
{
    /// <summary>The events between two snapshots, so that each turn pays for one.</summary>
    private const int Turn = 100;

    public static Command Create(Option<FileInfo?> json)
    {
        var length = new Option<int>("--length")
        {
            Description = "The events of the long log.",
            DefaultValueFactory = _ => 1_000_000,
        };
        var rounds = new Option<int>("--rounds") { Description = "Turns of a grain.", DefaultValueFactory = _ => 30 };
        var command = new Command(
            "journals",
            "Measures confirmations and activations of one journaled grain on three silos: on nodes, and with " +
            "Orleans' LogStorage provider on ADO.NET.")
        {
            length, rounds, json,
        };
        command.SetAction(async parsed =>
        {
            if (parsed.GetValue(length) < 1000 || parsed.GetValue(rounds) < 1)
            {
                await Console.Error.WriteLineAsync("--length must be at least 1000, and --rounds at least 1.");
                return 1;
            }

            await using Application nodes = new(GrainSystem.Nodes), adoNet = new(GrainSystem.AdoNet);
            await nodes.StartAsync();
            await adoNet.StartAsync();
            await new JournalsBench(nodes, adoNet, parsed.GetValue(rounds), new(parsed.GetValue(json)))
                .RunAsync(parsed.GetValue(length));
            return 0;
        });
        return command;
    }

    private static async Task<ILedgerGrain> FillAsync(Application application, int length)
    {
        var grain = application.Grains.GetGrain<ILedgerGrain>($"{Guid.NewGuid():n}");
        var step = application.System == GrainSystem.Nodes ? 250 : length;
        for (var left = length; left > 0; left -= step)
        {
            await grain.AddAsync(Math.Min(left, step));
        }

        return grain;
    }

    /// <summary>Confirms events one after the other, and returns their rate.</summary>
    private static async Task<double> ConfirmAsync(ILedgerGrain grain, int events = Turn)
    {
        var clock = Stopwatch.StartNew();
        for (var i = 0; i < events; i++)
        {
            await grain.AddAsync(1);
        }

        return events / clock.Elapsed.TotalSeconds;
    }

    private static async Task<double> ActivateAsync(ILedgerGrain grain, int length)
    {
        await Task.Delay(50); // The previous activation ends.
        var clock = Stopwatch.StartNew();
        var count = await grain.CountAndLeaveAsync();
        return count == length
            ? clock.Elapsed.TotalMilliseconds
            : throw new InvalidDataException($"The grain has counted {count} events, but {length} were confirmed.");
    }

    private async Task RunAsync(int length)
    {
        var (longest, thousand) = (await FillAsync(nodes, length), await FillAsync(nodes, 1000));
        var (ours, theirs) = (await FillAsync(nodes, 5000), await FillAsync(adoNet, 5000));
        Console.WriteLine("| what | measured | control | ratio |\n| --- | --- | --- | --- |");

        // On average, an activation replays half of the events between two snapshots.
        await Task.WhenAll(new[] { longest, thousand }.Select(async grain =>
        {
            await grain.CountAndLeaveAsync();
            await grain.AddAsync(Turn / 2);
            await grain.CountAndLeaveAsync();
        }));
        await CompareAsync(
            $"ms for an activation at length {length:N0}, against length 1,000",
            () => ActivateAsync(longest, length + (Turn / 2)),
            () => ActivateAsync(thousand, 1000 + (Turn / 2)));
        await CompareAsync(
            $"confirmed events a second at length {length:N0}, against length 100",
            () => ConfirmAsync(longest),
            async () => await ConfirmAsync(await FillAsync(nodes, 100)));
        await CompareAsync(
            "confirmed events a second from length 5,000, against LogStorage on ADO.NET",
            () => ConfirmAsync(ours),
            () => ConfirmAsync(theirs, events: 5));
    }

    /// <summary>Prints the medians. As many turns before them warm up.</summary>
    private async Task CompareAsync(string what, Func<Task<double>> measure, Func<Task<double>> measureControl)
    {
        List<double> figures = [], controls = [];
        for (var round = 0; round < 2 * rounds; round++)
        {
            figures.Add(await measure());
            controls.Add(await measureControl());
        }

        var (figure, control) = (Median(figures), Median(controls));
        Console.WriteLine($"| {what} | {figure:N1} | {control:N1} | {figure / control:N2} |");
        json.Add(new { bench = "journals", what, figure, control, ratio = figure / control });

        double Median(List<double> all) => all.Skip(rounds).Order().ElementAt(rounds / 2);
    }
}
