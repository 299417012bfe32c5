using CasPaxos.Orleans.Rehearsing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Storage;

/// <summary>Knows which transactional states the grain classes of this silo keep in one storage.</summary>
internal sealed class TransactionalStates(string storage, IServiceProvider services)
{
    /// <summary>A generic class occurs once, without type arguments.</summary>
    public IEnumerable<(GrainType Type, string State)> List() =>
        from grain in services.GetService<IOptions<GrainTypeOptions>>()?.Value.Classes ?? []
        from state in ListOf(grain)
        select (services.GetRequiredService<GrainTypeResolver>().GetGrainType(grain), state.Name);

    /// <summary>Returns the class of a state's record; null if this silo knows no such transactional state.</summary>
    public Type? FindRecord(GrainType type, string state)
    {
        try
        {
            return services.GetService<GrainClassMap>() is { } classes && classes.TryGetGrainClass(type, out var grain)
                && !grain.ContainsGenericParameters
                ? ListOf(grain).FirstOrDefault(one => one.Name == state)?.Type
                : null;
        }
        catch (Exception failure)
            when (failure is TypeLoadException or ArgumentException or InvalidOperationException or IOException)
        {
            return null; // The argument of a generic grain is gone.
        }
    }

    private IEnumerable<DeclaredState> ListOf(Type grain) =>
        DeclaredState.ListOf(grain).Where(state => state.Kind == StateKind.Transactional && state.Storage == storage);
}
