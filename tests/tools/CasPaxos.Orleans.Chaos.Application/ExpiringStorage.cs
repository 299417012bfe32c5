using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>A grain storage in which the states of one grain type expire.</summary>
internal static class ExpiringStorage
{
    /// <summary>By the binder, because release 0.3 has no such setting. Its states expire after the upgrade.</summary>
    public static void Add(ISiloBuilder silo, string name, string grainType, string state, TimeSpan age) =>
        silo.AddCasPaxosGrainStorage(
            name,
            (CasPaxosGrainStorageOptions options) => new ConfigurationBuilder()
                .AddInMemoryCollection(new Dictionary<string, string?>
                {
                    ["ExpiryRules:0:GrainType"] = grainType,
                    ["ExpiryRules:0:StateName"] = state,
                    ["ExpiryRules:0:ExpireAfter"] = $"{age}",
                })
                .Build().Bind(options));
}
