using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Mirroring;

/// <summary>One state of the grains of one type.</summary>
/// <param name="Prefix">The key prefix of its storage.</param>
/// <param name="Type">The grain type.</param>
/// <param name="State">The name of the state in the cluster.</param>
internal sealed record TypeState(string Prefix, string Type, string State);

/// <summary>
/// Grain types whose states have one name in Orleans' table. That table ignores the type, so grains with the same key
/// would share a row, even if only one of them has stored anything so far.
/// </summary>
/// <param name="State">The name in the table.</param>
/// <param name="Types">At least two. A type occurs twice if it has such a state in two storages.</param>
internal sealed record SharedNames(string State, IReadOnlyList<string> Types)
{
    /// <summary>Looks at the stored states, and at those that the silos have declared.</summary>
    /// <exception cref="AdminException">The settings rename a state that does not exist.</exception>
    public static async Task<List<SharedNames>> FindAsync(
        RegisterClient registers, MirrorSettings settings, CancellationToken stop)
    {
        var states = await ListStoredAsync(registers, settings, stop);
        var stored = states.Select(static one => one with { Type = DeclaredKeys.NameOf(GrainType.Create(one.Type)) });
        var declared =
            from type in (await DeclaredStates.In(registers).ReadAsync(stop)).Value?.Types ?? []
            from parts in type.States.Select(static state => state.Split('/', 2))
            where type.Service == settings.Service && settings.KeyPrefixes.Contains(parts[0])
            select new TypeState(parts[0], type.Type, parts[1]);
        states.UnionWith([.. declared.Except(stored)]);
        if (settings.StateNames.Keys.Except(states.Select(static one => $"{one.Type}/{one.State}")).FirstOrDefault()
            is { } unknown)
        {
            throw AdminException.Invalid(
                $"--state-name: there is no state '{ShellText.Escape(unknown)}'. Write the grain type and the name " +
                "of the state as the warnings of this command do.");
        }

        var keys = (await DeclaredKeys.In(registers).ReadAsync(stop)).Value ?? new([]);
        return Find(states, settings, keys);
    }

    /// <summary>An integer and a Guid never share a row, but a string can look like either. Pure.</summary>
    public static List<SharedNames> Find(IEnumerable<TypeState> states, MirrorSettings settings, DeclaredKeys keys)
    {
        return
        [
            .. from state in states
               group state by settings.NameInTable(state.Type, state.State) into alike
               let types = alike
                   .Where(one => alike.Any(other => other != one && !Differ(one, other) && !Differ(other, one)))
                   .Select(static one => one.Type).Order(StringComparer.Ordinal).ToList()
               where types.Count > 0
               select new SharedNames(alike.Key, types),
        ];

        bool Differ(TypeState integers, TypeState guids) =>
            keys.KindOf(settings.Service, GrainType.Create(integers.Type)) == KeyForm.Integer
            && keys.KindOf(settings.Service, GrainType.Create(guids.Type)) == KeyForm.Text
            && keys.HadGuids(settings.Service, GrainType.Create(guids.Type));
    }

    public override string ToString()
    {
        var (type, renamed) = (Types[^1], $"{Types[^1].Split('`')[0]}-{State}");
        return ShellText.Escape(
            $"The grain types {string.Join(" and ", Types)} each have a state '{State}'. Orleans' table ignores the " +
            "type, so on ADO.NET, grains with the same key would read and overwrite each other's state. " +
            (Types.Distinct().Count() < Types.Count
                ? "Where one type has it in two storages, rename one of them in the application first. "
                : "") +
            $"Give all but one another name, as with --state-name {ShellText.Quote($"{type}/{State}={renamed}")}, " +
            $"and use [PersistentState(\"{renamed}\")] in the build for ADO.NET. If they never have a key in " +
            $"common, confirm this with --distinct-keys {ShellText.Quote(State)}. See docs/back-to-adonet.md.");
    }

    private static async Task<HashSet<TypeState>> ListStoredAsync(
        RegisterClient registers, MirrorSettings settings, CancellationToken stop)
    {
        var states = new HashSet<TypeState>();
        foreach (var prefix in settings.KeyPrefixes)
        {
            var query = new ListQuery(GrainStateKey.PrefixOf(prefix, settings.Service));
            await foreach (var register in registers.ListReadableAsync(query, static _ => { }, stop))
            {
                // A name that is too long for a key is too long for the table too.
                if (register.Key.Text is var key && !GrainStateKey.IsHashed(key)
                    && GrainStateKey.TryParse(key, out var name))
                {
                    states.Add(new(prefix, $"{name.Grain.Type}", name.State));
                }
            }
        }

        return states;
    }
}
