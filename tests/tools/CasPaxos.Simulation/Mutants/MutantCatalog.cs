namespace CasPaxos.Simulation;

/// <summary>All mutants.</summary>
internal static class MutantCatalog
{
    public static readonly Mutant[] All =
    [
        .. AcceptorMutants.All, .. ProposerMutants.All, .. RecordMutants.All, .. SealMutants.All,
        .. CeilingMutants.All, .. ConfigurationMutants.All, .. CoordinationMutants.All,
        .. LogMutants.All, .. PartMutants.All, .. QueueMutants.All, .. HealingMutants.All,
        .. GrowthMutants.All, .. WeightMutants.All, .. EvictionMutants.All, .. DamageMutants.All, .. ClientMutants.All,
    ];

    /// <summary>A mutant that is caught soon, for the default test run.</summary>
    public static readonly Mutant[] Sample = [RecordMutants.All[0]];

    /// <summary>The mutant with a name; null if there is none.</summary>
    public static Mutant? Find(string name) =>
        Array.Find(All, mutant => string.Equals(mutant.Name, name, StringComparison.Ordinal));
}
