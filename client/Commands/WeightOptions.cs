using System.CommandLine;
using CasPaxos.Weighing;

namespace CasPaxos.Client;

/// <summary>The options of commands that set weights.</summary>
internal static class WeightOptions
{
    public static Argument<string[]> Words { get; } = new("WEIGHT")
    {
        Description = "The votes of each replica, 1 to 9, in the order of 'caspaxos cluster show'. Without them, the " +
            "command shows the present weights.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    public static Option<string[]> OfInit { get; } = new("--weights")
    {
        Description = "The votes of each replica, 1 to 9, in the order of --direct, such as 2,1,1,1. Default: 1 each.",
        AllowMultipleArgumentsPerToken = true,
    };

    public static Option<int?> Team { get; } = new("--team") { Description = "The shard that is meant. Default: 0." };

    public static Option<bool> AcceptRisk { get; } = new("--accept-risk")
    {
        Description = "Allows weights that can leave an acknowledged write on one disk, or in one zone.",
    };

    public static Option<bool> NoSilos { get; } = new("--no-silos")
    {
        Description = "Has no effect. Scripts for release 0.8 may give it.",
    };

    /// <returns>Null if there are no words.</returns>
    public static int[]? Parse(string[]? words)
    {
        try
        {
            return words is null or [] ? null : WeightText.Parse(words);
        }
        catch (FormatException wrong)
        {
            throw CommandFailedException.Usage(wrong.Message);
        }
    }
}
