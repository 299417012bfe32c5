using System.CommandLine;
using System.CommandLine.Parsing;

namespace CasPaxos.Simulation;

/// <summary>The command line.</summary>
internal static class SimulationCommand
{
    private static readonly Option<bool> All = New<bool>("--all", "Run some seeds of every simulation.");
    private static readonly Option<int?> Scale = New<int?>("--scale", "With --all: run so many times as many seeds.");
    private static readonly Option<long?> Seeds = New<long?>("--seeds", "How many seeds to run. Default: 1000.");
    private static readonly Option<long?> First = New<long?>("--first", "The first seed. Default: 1.");
    private static readonly Option<long?> Seed = New<long?>("--seed", "Replay this one seed.");
    private static readonly Option<bool> Trace = New<bool>("--trace", "With --seed: print every message.");
    private static readonly Option<FileInfo?> Html = New<FileInfo?>("--html", "With --seed: draw it into this file.");
    private static readonly Option<double?> Minutes = New<double?>("--minutes", "Run seeds for so long.");
    private static readonly Option<bool> Mutants = New<bool>("--mutants", "Print what catches each mutant.");
    private static readonly Option<string?> Mutant = New<string?>("--mutant", "Run one mutant. Also with --seed.");
    private static readonly Option<bool> Model = New<bool>("--model", "Explore all executions of small scenarios.");
    private static readonly Option<bool> Deep = New<bool>("--deep", "With --model: go deeper, for about 10 minutes.");

    private static readonly Option<string?> Changed =
        New<string?>("--changed", "With --mutants: only those that are new, or whose files differ from this commit.");

    private static readonly Option<FileInfo?> Export =
        New<FileInfo?>("--export", "Write all histories as JSON lines to this file, in the checker's format.");

    private static readonly Option<bool> Compare =
        New<bool>("--compare", "Print what the loads get from admission, and from first come, first served.");

    private static readonly (Option<bool> Option, Feature Feature)[] Features =
        Array.ConvertAll(Feature.All, static one => (New<bool>(one.Option, $"Simulate {one.Subject}."), one));

    public static RootCommand Create()
    {
        var command = new RootCommand(
            "Runs the shipped code in a simulated cluster with faults, one deterministic run for each seed. Exits with "
            + "1 on any violation, and prints how to replay the seed.")
        {
            All, Scale, Seeds, First, Seed, Trace, Html, Export, Minutes, Compare, Mutants, Changed, Mutant, Model,
            Deep,
        };
        Array.ForEach(Features, one => command.Add(one.Option));
        command.Validators.Add(Validate);
        command.SetAction(static result => Run(result, result.InvocationConfiguration.Output));
        return command;
    }

    private static Option<T> New<T>(string name, string description) => new(name) { Description = description };

    private static void Validate(CommandResult result)
    {
        var isOfLibrary = !Features.Any(one => one.Feature != Feature.Client && Has(one.Option)) && !Has(Model);
        if (Has(Html) && !(Has(Seed) && isOfLibrary))
        {
            result.AddError("--html draws one seed of the library. Use it with --seed, and no other simulation.");
        }

        if ((Has(Minutes) || Has(Compare) || Has(Export))
            && (!isOfLibrary || Has(Seed) || Has(Mutants) || Has(Mutant) || (Has(Compare) && Has(Minutes))))
        {
            result.AddError("Use --export, and --minutes or --compare, with --client and without --seed or mutants.");
        }

        var given = result.Children.Count(static one => one is OptionResult { Implicit: false });
        if (Has(All) ? given > (Has(Scale) ? 2 : 1) : Has(Scale))
        {
            result.AddError("Use --scale only with --all, and --all with no other option.");
        }

        if (Has(Changed) && (!Has(Mutants) || Has(Model)))
        {
            result.AddError("Use --changed with --mutants, and without --model.");
        }

        RequireRange(Scale, most: 100_000);
        RequireRange(Seeds, most: int.MaxValue);
        RequireRange(Minutes, most: 100_000);
        if (result.GetValue(Mutant) is { } name && MutantCatalog.Find(name) is null)
        {
            var names = string.Join(", ", MutantCatalog.All.Select(mutant => mutant.Name));
            result.AddError($"There is no mutant '{name}'. There are: {names}.");
        }

        bool Has(Option option) => result.GetResult(option) is { Implicit: false };

        void RequireRange(Option option, int most)
        {
            if (result.GetResult(option) is { Tokens: [var token] }
                && !(double.TryParse(token.Value, provider: null, out var number) && number > 0 && number <= most))
            {
                result.AddError($"{option.Name} is '{token.Value}', but must be a number above 0, and at most {most}.");
            }
        }
    }

    private static int Run(ParseResult result, TextWriter output)
    {
        if (result.GetValue(All))
        {
            return Budget.Run(result.GetValue(Scale) ?? 1, output);
        }

        var mutant = result.GetValue(Mutant) is { } name ? MutantCatalog.Find(name) : null;
        var chosen = mutant is null
            ? Array.Find(Features, one => result.GetValue(one.Option)).Feature
            : Feature.Of(mutant);
        var (feature, seed) = (chosen ?? Feature.Client, result.GetValue(Seed));
        var hasMutants = mutant is not null || result.GetValue(Mutants);
        if (result.GetValue(Model))
        {
            return hasMutants ? ModelReport.RunMutants(mutant, output) : ModelReport.Run(result.GetValue(Deep), output);
        }

        if (seed is { } only && feature == Feature.Client)
        {
            return ClientReport.Replay(only, mutant, result.GetValue(Trace), result.GetValue(Html), output);
        }

        if (hasMutants)
        {
            var mutants = mutant is null ? chosen?.Mutants ?? MutantCatalog.All : [mutant];
            if (result.GetValue(Changed) is { } commit)
            {
                mutants = MutantCatalog.SelectChanged(mutants, commit);
            }

            return MutantReport.Run(mutants, seed ?? result.GetValue(First), output);
        }

        var first = seed ?? result.GetValue(First) ?? 1;
        var minutes = result.GetValue(Minutes);
        var count = seed is not null ? 1 : result.GetValue(Seeds) ?? (minutes is null ? 1000 : long.MaxValue);
        return feature == Feature.Growth ? GrowthReport.Run(first, count, output)
            : feature != Feature.Client ? feature.Run(first, count, output)
            : result.GetValue(Compare) ? ClientReport.Compare(first, count, output)
            : ClientReport.Run(first, count, minutes ?? double.PositiveInfinity, result.GetValue(Export), output);
    }
}
