using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>A grain storage in which the states of one grain type expire.</summary>
internal static class ExpiringStorage
{
    public static void Add(ISiloBuilder silo, string name, string grainType, string state, TimeSpan age) =>
        silo.AddCasPaxosGrainStorage(
            name,
            (CasPaxosGrainStorageOptions options) =>
                options.ExpiryRules.Add(new() { GrainType = grainType, StateName = state, ExpireAfter = age }));
}
