using System.CommandLine;
using CasPaxos.Orleans;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>What an operator has named for an undo: a grain, a grain type or one key.</summary>
/// <param name="Grains">Null for a key.</param>
/// <param name="Key">Null for grains.</param>
/// <param name="Service">Null if the backup must show it.</param>
internal sealed record UndoTarget(GrainScope? Grains, string? Key, string? Service)
{
    public static readonly Option<string?> Grain = new("--grain")
    {
        Description = "One grain: its type or class, a slash, and its key, such as ledger/1. It covers the grain's " +
            "states, events, durable collections and reminders.",
        HelpName = "TYPE/KEY",
    };

    public static readonly Option<string?> GrainType = new("--grain-type")
    {
        Description = "All grains of this type or class.",
        HelpName = "TYPE",
    };

    public static readonly Option<string?> OneKey = new("--key")
    {
        Description = "The register with exactly this key.",
        HelpName = "KEY",
    };

    public static readonly Option<bool> Exact = new("--exact")
    {
        Description = "Takes the type and the key only as Orleans writes them. It writes the integer 10 as A.",
    };

    public static UndoTarget Read(CommandContext context)
    {
        var service = GlobalOptions.FindServiceId(context);
        return (context.Get(Grain)?.Split('/', 2), context.Get(GrainType)?.Trim(), context.Get(OneKey)) switch
        {
            ([[_, ..] type, [_, ..] key], null, null) => new(new(Types(type.Trim()), Keys(key)), null, service),
            (not null, null, null) => throw CommandFailedException.Usage(
                $"--grain is '{ShellText.Escape(context.Get(Grain)!)}', but must be a type, a slash and a key, such " +
                "as ledger/1. For all grains of a type, use --grain-type."),
            (null, [_, ..] type, null) when !type.Contains('/', StringComparison.Ordinal) =>
                new(new(Types(type), Keys: null), null, service),
            (null, null, { } key) => SystemKeys.Contains(new RegisterKey(key))
                || ReservedKeys.OfProcesses.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal))
                    ? throw CommandFailedException.Usage(
                        $"'{ShellText.Escape(key)}' describes the cluster or a running process, and cannot be undone.")
                    : new(null, key, service),
            _ => throw CommandFailedException.Usage("Give one of --grain TYPE/KEY, --grain-type TYPE and --key KEY."),
        };

        string[] Types(string type) => context.Get(Exact) ? [type] : GrainScope.SpellType(type);

        string[] Keys(string key) => context.Get(Exact) ? [key] : GrainScope.SpellId(key);
    }

    public bool Contains(string key, ReadOnlyMemory<byte> value) =>
        Grains is null ? key == Key : Contains(GrainOwner.Of(key, value));

    public bool Contains(GrainOwner? owner) =>
        Grains?.Contains(owner) == true && (Service ?? owner!.Service) == owner!.Service;

    /// <summary>Refuses to guess between grains or services, because an undo of the wrong one loses data.</summary>
    /// <param name="owners">Those of all registers that were found.</param>
    /// <returns>The one that is meant; null if there is none.</returns>
    public GrainOwner? RequireOne(IEnumerable<GrainOwner?> owners)
    {
        var found = owners.OfType<GrainOwner>()
            .Select(owner => owner with { Key = Grains is { Keys: null } ? "*" : owner.Key, What = "" })
            .Distinct().ToList();
        var services = found.Select(static owner => owner.Service).Distinct().ToList();
        return services.Count > 1 ? throw CommandFailedException.Usage(
                $"Several services have such grains: {ShellText.Escape(string.Join(", ", services))}. " +
                "Add --service-id.")
            : found.Count > 1 ? throw CommandFailedException.Usage(
                $"This can mean {ShellText.Escape(string.Join(" or ", found.Select(static owner => owner.Grain)))}, " +
                "because Orleans writes types in lower case, and integer keys in hexadecimal digits. " +
                (Grains?.Keys is [var typed, var written] && typed != written
                    ? $"If your grain's key is the number {typed}, it is written {written}. "
                    : "") +
                $"Name the grain as it is written, and add {Exact.Name}.")
            : found.FirstOrDefault();
    }
}
