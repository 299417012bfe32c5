using System.Text;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests.Forgetting;

/// <summary>A grain in a service.</summary>
internal sealed record Identity(string Service, GrainId Grain);

/// <summary>Makes names that are easy to confuse.</summary>
internal static class Names
{
    public static readonly string[] Storages = ["grains", "archive", "a"];
    public static readonly string[] States = ["a", "b/c", "", new('s', 1000)];

    private static readonly string[] Services = ["shop", "shop 2", "shop+2", "shop/a", "#move"];
    private static readonly string[] Types = ["a", "ab", "A", "a`1[[b]]", "jobs", "shop"];

    /// <summary>Each character stands for one byte, so that a key need not be UTF-8.</summary>
    private static readonly string[] Pieces =
    [
        "a", "b", "A", "/", "%2F", "%", " ", "+", "%20", "#", "\0", "0", "\u00FF", "%FF", "\u00FE", "\u00C3\u00A9",
        "shards/", new('k', 450), new('k', 1100),
    ];

    public static Identity Any(SimulationRandom random) => new(
        random.Pick<string>(Services),
        Create(random.Pick<string>(Types), NextPiece(random) + (random.Chance(0.5) ? NextPiece(random) : "")));

    /// <summary>Returns an identity that differs in one part, or in nothing.</summary>
    public static Identity Near(Identity other, SimulationRandom random)
    {
        var (type, key) = ($"{other.Grain.Type}", Encoding.Latin1.GetString(other.Grain.Key.AsSpan()));
        return random.Next(6) switch
        {
            0 => other with { Service = random.Pick<string>(Services) },
            1 => other with { Grain = Create(random.Pick<string>(Types), key) },
            2 => other with { Grain = Create(type, $"{key}/{random.Pick<string>(States)}") },
            3 => other with { Grain = Create(type, key + NextPiece(random)) },
            4 => other with { Grain = Create(type, key.Replace("\u00FF", "%FF").Replace("/", "%2F")) },
            _ => other with { Grain = Create(type, key[..^1] + NextPiece(random)) },
        };
    }

    private static string NextPiece(SimulationRandom random) => random.Pick<string>(Pieces);

    private static GrainId Create(string type, string key) =>
        new(GrainType.Create(type), new IdSpan(Encoding.Latin1.GetBytes(key)));
}
