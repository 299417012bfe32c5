using System.Reflection;

namespace CasPaxos.Registers;

/// <summary>What this process tells others about its version (docs/design.md, Versions).</summary>
internal static class Versions
{
    /// <summary>
    /// The oldest protocol version that this process can use. A process that names none has version 1.
    /// </summary>
    public const int ProtocolMin = 1;

    /// <summary>The newest protocol version that this process can use.</summary>
    public const int Protocol = 6;

    /// <summary>From this version on, processes hide the <see cref="SystemKeys"/> from applications.</summary>
    public const int ProtocolWithSystemKeys = 2;

    /// <summary>From this version on, processes can read records with a fence, and silos serve watches.</summary>
    public const int ProtocolWithFences = 3;

    /// <summary>From this version on, stores hold for a backup, and silos read values and logs in parts.</summary>
    public const int ProtocolWithParts = 4;

    /// <summary>From this version on, nodes show their journals, and hold during a change of the members.</summary>
    public const int ProtocolWithJournals = 5;

    /// <summary>The first protocol in which a node counts its rows without listing them.</summary>
    public const int ProtocolWithCounts = 6;

    /// <summary>From this version on, silos read packed states and events, and binary states.</summary>
    public const int ProtocolWithPacking = 5;

    /// <summary>From this version on, processes know teams and weights.</summary>
    public const int ProtocolWithWeights = 5;

    /// <summary>From this version on, silos read grain states that have a version.</summary>
    public const int ProtocolWithStateVersions = 6;

    private const int CommitDigits = 7;

    /// <summary>The version of the package, with the beginning of its commit if the build knew it.</summary>
    public static string Software { get; } = string.Join('+', typeof(Versions).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')
        .Select(static (part, index) => index > 0 && part.Length > CommitDigits ? part[..CommitDigits] : part));

    /// <summary>Says why this process cannot work with another one; null if they have a version in common.</summary>
    /// <param name="min">The oldest protocol version of the other process; 0 if it names none.</param>
    /// <param name="max">Its newest protocol version; 0 if it names none.</param>
    public static string? FindConflict(int min, int max) => min <= Protocol && Math.Max(max, 1) >= ProtocolMin
        ? null
        : $"One process uses the protocol versions {min} to {max}, and the other one {ProtocolMin} to {Protocol}. " +
            "Upgrade the older process, one release at a time.";
}
