using System.CommandLine;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The command line of the campaign <c>soak</c>.</summary>
internal static class SoakCommand
{
    public static Command Create()
    {
        var minutes = Number("--minutes", "The duration of the load.", usual: 120, most: 10_000);
        var rate = Number("--rate", "How many grains are made in a second.", usual: 50, most: 2_000);
        var cold = Number(
            "--cold", "Stores so many states first, and runs on modelled network disks.", usual: 0, most: 50_000_000);
        var plot = new Option<string>("--plot")
        {
            Description = "The SVG file with the curves. It is written again after each sample.",
            DefaultValueFactory = _ => "artifacts/soak.svg",
        };
        var command = new Command(
            "soak",
            "Runs an application with a constant amount of live data on three nodes. The exit status is 1 if a size " +
            "keeps growing, if anything acknowledged is lost, or if a silo ends by itself.")
        {
            minutes, rate, cold, plot,
        };
        command.SetAction(async parsed =>
        {
            var problems = await SoakRun.RunAsync(
                TimeSpan.FromMinutes(parsed.GetValue(minutes)),
                parsed.GetValue(rate),
                parsed.GetValue(cold),
                new(parsed.GetValue(plot)!));
            problems.ForEach(static problem => EventRun.Report($"PROBLEM {problem}"));
            return problems.Count == 0 ? 0 : 1;
        });
        return command;
    }

    private static Option<int> Number(string name, string description, int usual, int most) => new(name)
    {
        Description = description,
        DefaultValueFactory = _ => usual,
        CustomParser = result =>
        {
            if (!int.TryParse(result.Tokens[0].Value, out var number) || number < 1 || number > most)
            {
                result.AddError($"{name} is '{result.Tokens[0].Value}', but must be a whole number from 1 to {most}.");
            }

            return number;
        },
    };
}
