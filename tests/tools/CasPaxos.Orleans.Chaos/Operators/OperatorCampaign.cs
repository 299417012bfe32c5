using System.CommandLine;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Operators;

/// <summary>A task of an operator, which takes one or several commands.</summary>
internal enum OperatorAct
{
    Registers,
    Logs,
    Import,
    Undo,
    Forget,
    Expiry,
    Upkeep,
    Restore,
    Conditions,
    Locks,
    Letters,
    Replace,
    Resize,
    Weights,
    Drain,
    Cancel,
    Reshard,
    Abort,
    Readdress,
    Auto,
}

/// <summary>Runs an operator's commands on a grown cluster under load, each with a mishap.</summary>
internal static class OperatorCampaign
{
    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "operators",
            "Runs commands that change data or members on two teams under load. Each is killed and repeated, run " +
            "twice at once, misspelt, or pointed at another cluster. It must end as intended or with a remedy that " +
            "works, and nothing outside its target may change.");
        var acts = command.Option<OperatorAct[]>("--acts", "What happens. Default: all, in the seed's order.");
        var mishaps = command.Option("--mishaps", "The seed chooses one for each command.", Enum.GetValues<Mishap>());
        var control = command.Option<bool>("--control", "Forgets a grain at the end. The judge must report it.");
        var seed = command.Seed();
        return command.Runs(() => RunAsync(seed(), acts(), mishaps(), control()));
    }

    private static async Task<bool> RunAsync(int seed, OperatorAct[] acts, Mishap[] mishaps, bool hasControl)
    {
        if (acts is [])
        {
            acts = Enum.GetValues<OperatorAct>();
            new Random(seed).Shuffle(acts);
        }

        var replay = $"operators --seed {seed} --mishaps {string.Join(' ', mishaps)} --acts {string.Join(' ', acts)}";
        Console.WriteLine(replay);
        await using var site = new Site();
        try
        {
            await site.StartAsync();
            await using var data = new ExpectedData(site);
            await data.StartAsync();
            var complaints = new List<string>();
            foreach (var act in acts)
            {
                Console.WriteLine($"== {act}");

                // An act makes the same choices when it runs alone.
                var random = new Random(unchecked((seed * 1_000_003) + (7_919 * (int)act)));
                var operating = new ClumsyOperator(site, data, random, mishaps);
                try
                {
                    await (act < OperatorAct.Replace
                        ? new DataTasks(site, data, operating, random).RunAsync(act)
                        : new MemberTasks(site, operating, random).RunAsync(act));
                }
                catch (Exception failure) when (failure is InvalidOperationException or TimeoutException)
                {
                    // While the data is right, the other acts can still find faults of their own.
                    operating.Complain($"{act}: {failure.Message}");
                }

                await data.CheckAsync();
                complaints.AddRange(operating.Complaints);
            }

            await (hasControl ? ControlAsync(site, data) : Task.CompletedTask);
            Expect.That(complaints is [], string.Join('\n', complaints));
            Console.WriteLine($"{acts.Length} acts, {data.Acknowledged} writes of the load acknowledged.");
            return true;
        }
        catch
        {
            FailureWatch.Report(); // So the silos' logs stay.
            Console.WriteLine($"This repeats it: {replay}");
            throw;
        }
    }

    private static async Task ControlAsync(Site site, ExpectedData data)
    {
        await site.Nodes.RunAsync("forget --grain statenumbers/0 --exact --apply");
        Expect.That(await data.FindProblemAsync() is not null, "The judge has not noticed the loss of a grain.");
        Console.WriteLine("The judge has noticed the loss of a grain.");
    }
}
