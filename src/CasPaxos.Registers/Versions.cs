using System.Reflection;

namespace CasPaxos.Registers;

/// <summary>What this process tells others about its version (docs/internals/design.md, Versions).</summary>
internal static class Versions
{
    /// <summary>
    /// The oldest protocol version that this process serves, and that of a client which names none. Clients in other
    /// languages may use any version from here on.
    /// </summary>
    public const int ProtocolMin = 1;

    /// <summary>The newest protocol version that this process can use.</summary>
    public const int Protocol = 6;

    /// <summary>This process sends requests of this version to a node without asking whether it knows them.</summary>
    private const int NodeProtocolMin = 6;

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

    /// <summary>Says why this process cannot send requests to a node; null if it can.</summary>
    /// <inheritdoc cref="FindConflict" path="/param"/>
    public static string? FindConflictWithNode(int min, int max) => max < NodeProtocolMin
        ? $"The node has protocol version {Math.Max(max, 1)}, but this process needs {NodeProtocolMin}. Upgrade the " +
            "whole cluster to release 0.8 first, or stop all its nodes and upgrade them together."
        : FindConflict(min, max);
}
