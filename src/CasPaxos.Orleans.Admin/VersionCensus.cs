using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Storage;

/// <summary>How many states of one kind have a version. A generic grain type counts without its arguments.</summary>
internal sealed record VersionCount(string Service, string GrainType, string State, int Version, long States);

/// <summary>Counts the states of a grain storage by version. It holds one page and one state in memory.</summary>
internal sealed class VersionCensus(IRegisterClient registers, string keyPrefix)
{
    public string? Service { get; init; }

    /// <summary>The name of a grain type or of its class, in any case; null for all.</summary>
    public string? GrainType { get; init; }

    public string? State { get; init; }

    /// <param name="unreadable">Gets each register that may be such a state but cannot be read, and the reason.</param>
    /// <param name="stop">Stops waiting.</param>
    public async Task<List<VersionCount>> CountAsync(Action<RegisterKey, string> unreadable, CancellationToken stop)
    {
        var counts = new Dictionary<(string Service, string Type, string State, int Version), long>();

        // The hashed keys of a service with a very long name are outside its own prefix.
        var prefix = Service is null ? $"{keyPrefix}/" : GrainStateKey.HashPrefixOf(keyPrefix, Service).TrimEnd('#');
        var all = registers.ListReadableAsync(
            new ListQuery(prefix) { WithValues = true, KeepsPacked = true }, one => Skip(one.Key, one.Problem), stop);
        await foreach (var register in all.Where(one => MayMatch(one.Key)))
        {
            try
            {
                var key = register.Key;
                var whole = await LargeValues.ReadAsync(registers, key, new(register.ETag, register.Value), stop);
                if (whole.Exists && GrainStateRecord.Parse(key, whole.Payload) is { Cleared: false } record
                    && Match(record.FullName ?? key.Text) is var (service, type, state))
                {
                    var kind = (service, type, state, record.Version);
                    counts[kind] = counts.GetValueOrDefault(kind) + 1;
                }
            }
            catch (InvalidDataException failure)
            {
                Skip(register.Key, failure.Message);
            }
        }

        return
        [
            .. from one in counts
               orderby one.Key
               select new VersionCount(one.Key.Service, one.Key.Type, one.Key.State, one.Key.Version, one.Value),
        ];

        void Skip(RegisterKey key, string problem)
        {
            if (MayMatch(key))
            {
                unreadable(key, problem);
            }
        }
    }

    /// <summary>Only the value has the name of a hashed key.</summary>
    private bool MayMatch(RegisterKey key) => GrainStateKey.IsHashed(key.Text) || Match(key.Text) is not null;

    private (string Service, string Type, string State)? Match(string fullName)
    {
        if (!GrainStateKey.TryParse(fullName, out var name))
        {
            return null;
        }

        var type = $"{name.Grain.Type}".Split('`')[0];
        return (Service ?? name.Service) == name.Service && (State ?? name.State) == name.State
            && new[] { type, $"{type}Grain" }.Contains(GrainType ?? type, StringComparer.OrdinalIgnoreCase)
                ? (name.Service, type, name.State)
                : null;
    }
}
