using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Mirroring;

/// <summary>Registers of one kind for which Orleans' tables have no place.</summary>
/// <param name="Kind">What they are.</param>
/// <param name="Count">Their number.</param>
/// <param name="First">The first of their keys.</param>
internal sealed record MirrorRemains(string Kind, long Count, string First)
{
    public const string OtherStates = "states with another key prefix";

    /// <summary>Lists all keys of the cluster, except the mirrored ones and those of running processes.</summary>
    public static async Task<List<MirrorRemains>> CountAsync(
        IRegisterClient registers, string service, IReadOnlyList<string> mirrored, CancellationToken stop)
    {
        string[] skipped = [.. mirrored, .. ReservedKeys.OfProcesses, StoredKinds.Moves.Prefix];
        var found = new Dictionary<string, MirrorRemains>();
        var query = new ListQuery("");
        do
        {
            var page = await registers.ListAsync(query, stop);
            foreach (var key in page.Registers.Select(one => one.Key).Concat(page.Unreadable.Select(one => one.Key)))
            {
                if (FindSkipped(key) is null && KindOf(key.Text, service) is { } kind)
                {
                    var known = found.GetValueOrDefault(kind) ?? new(kind, 0, key.Text);
                    found[kind] = known with { Count = known.Count + 1 };
                }
            }

            RegisterKey? end =
                page.Next is { } next && FindSkipped(next) is { } prefix ? new($"{prefix}\U0010FFFF") : null;
            query = query with { After = end > page.Next ? end : page.Next };
        }
        while (query.After is not null);

        return [.. found.Values];

        string? FindSkipped(RegisterKey key) =>
            Array.Find(skipped, prefix => key.Text.StartsWith(prefix, StringComparison.Ordinal));
    }

    /// <summary>Returns null for what belongs to another service.</summary>
    private static string? KindOf(string key, string service) => StoredKinds.Of(key) switch
    {
        ReminderKind => null,
        GrainStateKind when key.Split('/')[1] == GrainStateKey.Escape(service)
            && (GrainStateKey.IsHashed(key) || GrainStateKey.TryParse(key, out _)) => OtherStates,
        _ when key.StartsWith(ReservedKeys.Grains, StringComparison.Ordinal) => null,
        GrainStateKind => StoredKinds.Registers.Title,
        ForeignKind own => own.Title,

        // The hash of a very long name does not show its service.
        EventLogKind events when key.IndexOf('/', events.Prefix.Length) < 0 => StoredKinds.Logs.Title,
        var kind => key.StartsWith(kind.PrefixOf(service), StringComparison.Ordinal) ? kind.Title : null,
    };
}
