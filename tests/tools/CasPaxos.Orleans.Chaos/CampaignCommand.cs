using System.CommandLine;
using System.Globalization;
using System.Numerics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The command line of one campaign. Adding an option returns the function that reads it in the run.</summary>
internal sealed class CampaignCommand(string name, string description) : Command(name, description)
{
    private ParseResult _parsed = null!;
    private Func<int>? _seed;
    private Func<ReplicaKind>? _store;

    /// <param name="usual">The default. Without one, an array is empty.</param>
    public Func<T> Option<T>(string option, string text, T usual = default!) =>
        Take(new Option<T>(option) { AllowMultipleArgumentsPerToken = typeof(T).IsArray }, text, usual);

    public Func<T> Number<T>(string option, string text, T usual, T least, T most)
        where T : INumber<T>
    {
        var number = new Option<T>(option)
        {
            CustomParser = result =>
            {
                var given = result.Tokens[0].Value;
                if (!T.TryParse(given, CultureInfo.InvariantCulture, out var found) || found < least || found > most)
                {
                    result.AddError($"{option} is '{given}', but must be a number from {least} to {most}.");
                }

                return found;
            },
        };
        return Take(number, text, usual);
    }

    public Func<int> Seed() => _seed = Option("--seed", "Chooses the faults and the operations.", 1);

    /// <param name="kinds">Those that the campaign can run on. The first is the default.</param>
    public Func<ReplicaKind> Store(params ReplicaKind[] kinds)
    {
        var names = Array.ConvertAll(kinds, static kind => $"{kind}".ToLowerInvariant());
        return _store =
            Take(new Option<ReplicaKind>("--store").AcceptOnlyFromAmong(names), "Where the replicas are.", kinds[0]);
    }

    /// <param name="passesAsync">Returns false, or throws, if it finds a problem.</param>
    public Command Runs(Func<Task<bool>> passesAsync)
    {
        SetAction(async parsed =>
        {
            _parsed = parsed;
            if (_store?.Invoke() is ReplicaKind.Mixed or ReplicaKind.AdoNet && ReplicaServer.SkipReason is { } reason)
            {
                Console.WriteLine($"SKIPPED  {Name}: {reason}");
                return 0;
            }

            var hasPassed = false;
            try
            {
                hasPassed = await passesAsync();
            }
            catch (Exception failure)
            {
                Report.Line($"PROBLEM {failure}");
            }

            Report.Line($"{(hasPassed ? "PASSED" : "FAILED")}  {Name}{(_seed is null ? "" : $" --seed {_seed()}")}");
            return hasPassed ? 0 : 1;
        });
        return this;
    }

    private Func<T> Take<T>(Option<T> option, string text, T usual)
    {
        option.Description = text;
        option.DefaultValueFactory = usual is null ? null : _ => usual;
        Add(option);
        return () => _parsed.GetValue(option)!;
    }
}
