using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>Gives a terminal the words of the manual. A pipe gets the released ones, which scripts look for.</summary>
internal static class Wording
{
    /// <inheritdoc cref="ManualWords.Of"/>
    public static string Of(string text) => Console.IsOutputRedirected ? text : ManualWords.Of(text);

    /// <summary>Returns the heading of a column.</summary>
    public static string OfHeading(string heading) => Console.IsOutputRedirected ? heading : heading switch
    {
        "SLOT" => "REPLICA",
        "SLOTS" => "REPLICAS",
        "TEAM" => "SHARD",
        _ => heading,
    };
}
