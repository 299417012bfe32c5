using System.Collections.Concurrent;
using CasPaxos.Orleans.Guarding;

namespace CasPaxos.Orleans.Storage;

/// <summary>Decides which versions of a state a build reads and writes (rules V1 and V2). Pure.</summary>
internal sealed class StateVersions(IEnumerable<StateUpgrade> upgrades)
{
    private readonly Dictionary<Type, StateUpgrade> _byTarget = upgrades.ToDictionary(static one => one.To);
    private readonly ConcurrentDictionary<Type, StateUpgrade?> _ofRecords = [];

    public StateUpgrade UpgradeTo(Type type) => Find(type)!;

    /// <summary>Returns the class that reads a stored version for a grain's class; null if there is none.</summary>
    public Type? FindClass(Type type, int version) =>
        ListChain(type).FirstOrDefault(one => StateClass.Of(one).Version == version);

    /// <summary>Says why a stored version cannot be read as a class; null if it can.</summary>
    public string? FindRefusal(Type type, int version)
    {
        if (FindClass(type, version) is not null)
        {
            return null;
        }

        var known = ListChain(type).Reverse().Select(StateClass.Of).Select(static one => $"{one.Version} ({one.Name})");
        var remedy = version > StateClass.Of(type).Version
            ? $"Deploy a build whose class has [StateVersion({version})] or a later one."
            : $"Register an upgrade from version {version} with AddCasPaxosStateUpgrade.";
        return $"The stored state has version {version}, but this build reads only version " +
            $"{string.Join(" and ", known)}. The state is unchanged. {remedy}";
    }

    /// <summary>Returns the lowest version that the downgrades reach, but never one below the stored version.</summary>
    public int ChooseWritten(Type type, int stored)
    {
        while (Find(type) is { HasDowngrade: true } step
            && StateClass.Of(step.From).Version >= stored)
        {
            type = step.From;
        }

        return StateClass.Of(type).Version;
    }

    private StateUpgrade? Find(Type target) => TransactionalClass.StateOf(target) is { } state
        ? _ofRecords.GetOrAdd(state, static (state, all) => ForRecords(all.GetValueOrDefault(state)), _byTarget)
        : _byTarget.GetValueOrDefault(target);

    /// <summary>A former class that Orleans would not accept has never been that of a transactional state.</summary>
    private static StateUpgrade? ForRecords(StateUpgrade? step) =>
        step is not null && TransactionalClass.Of(step.From) is { } old
            ? (StateUpgrade)Activator.CreateInstance(
                typeof(TransactionalUpgrade<>).MakeGenericType(old.Record), step, old, TransactionalClass.Of(step.To))!
            : null;

    /// <summary>It ends, because each upgrade raises the version.</summary>
    private IEnumerable<Type> ListChain(Type newest)
    {
        for (var type = newest; type is not null; type = Find(type)?.From)
        {
            yield return type;
        }
    }
}
