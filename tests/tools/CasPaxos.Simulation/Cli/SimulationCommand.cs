using System.CommandLine;
using System.CommandLine.Parsing;

namespace CasPaxos.Simulation;

/// <summary>The command line.</summary>
internal static class SimulationCommand
{
    private static readonly Option<long> Seeds = new("--seeds")
    {
        Description = "How many seeds to run.",
        DefaultValueFactory = static _ => 1000,
    };

    private static readonly Option<long> First = new("--first")
    {
        Description = "The first seed.",
        DefaultValueFactory = static _ => 1,
    };

    private static readonly Option<long?> Seed = new("--seed") { Description = "Replay this one seed." };

    private static readonly Option<bool> Trace = new("--trace") { Description = "With --seed: print every message." };

    private static readonly Option<FileInfo?> Html = new("--html")
    {
        Description = "With --seed: draw its messages, faults and points of linearization into this file.",
    };

    private static readonly Option<bool> Mutants = new("--mutants")
    {
        Description = "Break the protocol in every known way, and look for a seed that catches the fault.",
    };

    private static readonly Option<bool> Rare = new("--rare")
    {
        Description = "With --mutants: run only the mutants that few seeds catch. This may take an hour.",
    };

    private static readonly Option<bool> Sample = new("--sample")
    {
        Description = "With --mutants: run only one mutant.",
    };

    private static readonly Option<string?> Mutant = new("--mutant")
    {
        Description = "Run one mutant by name: with --seed this seed, otherwise seeds until one catches it.",
    };

    private static readonly Option<bool> Model = new("--model")
    {
        Description = "Instead of seeds, explore all executions of a few small scenarios. Also with mutants.",
    };

    private static readonly Option<bool> Deep = new("--deep")
    {
        Description = "With --model: explore longer executions. This takes about 10 minutes.",
    };

    private static readonly Option<FileInfo?> Export = new("--export")
    {
        Description = "Write all histories as JSON lines to this file, in the checker's format.",
    };

    private static readonly Option<bool> Coordination = new("--coordination")
    {
        Description = "Simulate locks and watches, with clocks that drift and stop. Also with --seed and --mutants.",
    };

    private static readonly Option<bool> Logs = new("--logs")
    {
        Description = "Simulate logs, with lost answers, trims and restores. Also with --seed and --mutants.",
    };

    private static readonly Option<bool> Parts = new("--parts")
    {
        Description = "Simulate large values and the collector of parts. Also with --seed and --mutants.",
    };

    private static readonly Option<bool> Streams = new("--streams")
    {
        Description = "Simulate streams, with outages, imports and broken consumers. Also with --seed and --mutants.",
    };

    private static readonly Option<bool> Healing = new("--healing")
    {
        Description = "Simulate a cluster that replaces lost nodes by itself. Also with --seed and --mutants.",
    };

    private static readonly Option<bool> Evictions = new("--evictions")
    {
        Description = "Simulate the guard that decides about evictions of silos. Also with --seed and --mutants.",
    };

    private static readonly Option<bool> Damage = new("--damage")
    {
        Description = "Simulate attempts on a register with several damaged copies. Also with --seed and --mutants.",
    };

    private static readonly Option<bool> Growth = new("--growth")
    {
        Description = "Simulate the planner of a cluster of 100 to 300 nodes. Also with --seed and --mutants.",
    };

    private static readonly Option<bool> Client = new("--client")
    {
        Description = "Simulate the shipped register client over modelled stores. Also with --seed and --mutants.",
    };

    private static readonly Option<double?> Minutes = new("--minutes")
    {
        Description = "With --client: run seeds for so long.",
    };

    private static readonly Option<bool> Compare = new("--compare")
    {
        Description = "With --client: print what the loads get from admission, and from first come, first served.",
    };

    public static RootCommand Create()
    {
        var command = new RootCommand(
            "Runs the protocol in a simulated cluster with faults, one deterministic run for each seed. Every "
            + "history is checked for linearizability. Exits with 1 on any violation, and prints how to replay "
            + "the seed.")
        {
            Seeds, First, Seed, Trace, Html, Mutants, Rare, Sample, Mutant, Model, Deep, Export, Coordination, Logs,
            Parts, Streams, Healing, Evictions, Damage, Growth, Client, Minutes, Compare,
        };
        command.Validators.Add(static result =>
        {
            if (result.GetResult(Seeds) is { Implicit: false } seeds && seeds.GetValueOrDefault<long>() < 1)
            {
                result.AddError("--seeds must be 1 or more.");
            }

            if (result.GetResult(Html) is not null
                && (result.GetResult(Seed) is null || result.GetValue(Coordination) || result.GetValue(Logs)
                    || result.GetValue(Streams) || result.GetValue(Healing)
                    || result.GetValue(Evictions) || result.GetValue(Growth)
                    || result.GetValue(Damage)))
            {
                result.AddError(
                    "--html draws one seed of the protocol. Use it with --seed, without --coordination, --logs, " +
                    "--streams, --healing, --evictions, --damage and --growth.");
            }

            if (result.GetValue(Sample) && (!result.GetValue(Mutants) || result.GetValue(Rare)
                || result.GetValue(Model) || result.GetValue(Coordination)))
            {
                result.AddError("Use --sample with --mutants, and without --rare, --model and --coordination.");
            }

            if (result.GetValue(Mutant) is { } name && MutantCatalog.Find(name) is null)
            {
                var names = string.Join(", ", MutantCatalog.All.Select(mutant => mutant.Name));
                result.AddError($"There is no mutant '{name}'. There are: {names}.");
            }
        });
        command.Validators.Add(ValidateClient);
        command.SetAction(static result => Run(result, result.InvocationConfiguration.Output));
        return command;
    }

    private static void ValidateClient(CommandResult result)
    {
        var isOfSeeds = result.GetValue(Client) && result.GetResult(Seed) is null && !result.GetValue(Mutants)
            && result.GetResult(Mutant) is null;
        if ((result.GetResult(Minutes) is not null ? 1 : 0) + (result.GetValue(Compare) ? 1 : 0) > (isOfSeeds ? 1 : 0))
        {
            result.AddError("Use either --minutes or --compare, with --client, and without --seed and mutants.");
        }

        if (result.GetResult(Minutes) is { Tokens: [var token] }
            && !(double.TryParse(token.Value, provider: null, out var minutes) && minutes is > 0 and <= 100_000))
        {
            result.AddError($"--minutes is '{token.Value}', but must be a number above 0, and at most 100000.");
        }
    }

    private static int RunClient(ParseResult result, Mutant? mutant, TextWriter output)
    {
        var (first, count) = (result.GetValue(First), result.GetValue(Seeds));
        if (result.GetValue(Seed) is { } seed)
        {
            return ClientReport.Replay(seed, mutant, result.GetValue(Trace), result.GetValue(Html), output);
        }

        if (result.GetValue(Minutes) is { } minutes)
        {
            var most = result.GetResult(Seeds) is { Implicit: false } ? count : long.MaxValue;
            return ClientReport.Run(first, most, TimeSpan.FromMinutes(minutes), output);
        }

        return mutant is not null || result.GetValue(Mutants)
            ? MutantReport.Run(mutant is null ? ClientMutants.All : [mutant], first, output)
            : result.GetValue(Compare) ? ClientReport.Compare(first, count, output)
            : ClientReport.Run(first, count, TimeSpan.MaxValue, output);
    }

    private static int Run(ParseResult result, TextWriter output)
    {
        var first = result.GetValue(First);
        var mutant = result.GetValue(Mutant) is { } name ? MutantCatalog.Find(name) : null;
        if (mutant is null ? result.GetValue(Client) : ClientMutants.All.Contains(mutant) && !result.GetValue(Model))
        {
            return RunClient(result, mutant, output);
        }

        (Option<bool> Option, Mutant[] Mutants, Func<long, long, TextWriter, int> Run)[] layers =
        [
            (Coordination, CoordinationMutants.All, SeedReport.Coordination.Run),
            (Logs, LogMutants.All, SeedReport.Logs.Run),
            (Parts, PartMutants.All, SeedReport.Parts.Run),
            (Streams, QueueMutants.All, SeedReport.Streams.Run),
            (Healing, HealingMutants.All, SeedReport.Healing.Run),
            (Evictions, EvictionMutants.All, SeedReport.Evictions.Run),
            (Damage, DamageMutants.All, SeedReport.Damage.Run),
            (Growth, GrowthMutants.All, GrowthReport.Run),
        ];
        if (Array.Find(layers, one => result.GetValue(one.Option) || one.Mutants.Contains(mutant))
            is { Option: not null } layer)
        {
            (first, var count) = result.GetValue(Seed) is { } only ? (only, 1) : (first, result.GetValue(Seeds));
            return mutant is null && !result.GetValue(Mutants)
                ? layer.Run(first, count, output)
                : MutantReport.Run(mutant is null ? layer.Mutants : [mutant], first, output);
        }

        if (result.GetValue(Model))
        {
            return result.GetValue(Mutants) || mutant is not null
                ? ModelReport.RunMutants(mutant, output)
                : ModelReport.Run(result.GetValue(Deep), output);
        }

        if (result.GetValue(Sample))
        {
            return MutantReport.Run(MutantCatalog.Sample, first, output);
        }

        if (result.GetValue(Mutants))
        {
            var isRare = result.GetValue(Rare);
            return MutantReport.Run([.. MutantCatalog.All.Where(one => one.IsRare == isRare)], first, output);
        }

        if (result.GetValue(Seed) is { } seed)
        {
            return result.GetValue(Html) is { } file
                ? HtmlReport.Write(seed, mutant, file, output)
                : Replay.Run(seed, mutant, result.GetValue(Trace), output);
        }

        return mutant is not null
            ? MutantReport.Run([mutant], first, output)
            : CampaignReport.Run(first, result.GetValue(Seeds), result.GetValue(Export), output);
    }
}
