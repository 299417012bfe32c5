using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>
/// Names missing settings for code that needs them before the start of the silo has checked them: the init, and the
/// services that Orleans creates first.
/// </summary>
internal static class EarlySettings
{
    /// <exception cref="OrleansConfigurationException">Some settings are invalid. The message names each.</exception>
    public static void ThrowIfInvalid(IServiceProvider services)
    {
        if (new OptionsCheck<CasPaxosClusterOptions, NodeOptionsValidator>(Options.DefaultName).Find(services)
            is { } wrong)
        {
            throw OptionsCheck.ToException([wrong]);
        }
    }

    /// <summary>Orleans opens the replicas first, and their errors would not name the entries of these lists.</summary>
    /// <exception cref="OrleansConfigurationException">An entry of the lists cannot be used.</exception>
    public static void ThrowIfListIsInvalid(CasPaxosClusterOptions options, IServiceProvider services)
    {
        var errors = new ValidateOptionsResultBuilder();
        errors.CheckLists(options.Nodes, options.Databases);
        errors.CheckDatabases(nameof(options.Databases), options.Databases.Index(), services);
        if (errors.Build() is { Failed: true } wrong)
        {
            throw OptionsCheck.ToException(
                [new(Options.DefaultName, typeof(CasPaxosClusterOptions), wrong.Failures.Select(Redaction.Apply))]);
        }
    }
}
