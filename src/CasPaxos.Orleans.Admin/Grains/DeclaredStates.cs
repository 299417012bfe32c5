using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Storage;

/// <summary>The states that a grain class keeps in CASPaxos storages.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Type">The grain type, without type arguments.</param>
/// <param name="States">For each state, the key prefix of its storage, a slash, and its name.</param>
internal sealed record DeclaredType(string Service, string Type, IReadOnlyList<string> States);

/// <summary>What the latest silo has declared for each type, for commands, which cannot see the classes.</summary>
internal sealed record DeclaredStates(IReadOnlyList<DeclaredType> Types)
{
    public static SystemRecord<DeclaredStates> In(RegisterClient registers) => new(registers, "grain-states");

    /// <summary>Replaces the entries of these types. Writes only if one has changed.</summary>
    public static Task SetAsync(RegisterClient registers, IReadOnlyList<DeclaredType> own, CancellationToken stop) =>
        In(registers).UpdateAsync(
            found =>
            {
                var known = found?.Types ?? [];
                List<DeclaredType> next =
                    [.. own.UnionBy(known, static one => (one.Service, one.Type)).Where(one => one.States.Count > 0)];
                return Flatten(next).SetEquals(Flatten(known)) ? null : new(next);
            },
            stop);

    private static HashSet<(string, string, string)> Flatten(IEnumerable<DeclaredType> types) =>
        [.. from one in types from state in one.States select (one.Service, one.Type, state)];
}
