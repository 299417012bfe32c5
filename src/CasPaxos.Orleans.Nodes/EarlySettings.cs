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

    /// <summary>An empty variable or JSON's null becomes null, on which code would fail before any check.</summary>
    public static void ReplaceNulls(CasPaxosClusterOptions options)
    {
        for (var index = 0; index < options.Nodes.Count; index++)
        {
            options.Nodes[index] ??= "";
        }
    }

    /// <summary>An empty entry would be taken for the connection string of a database.</summary>
    /// <exception cref="OrleansConfigurationException">An entry of the nodes is empty.</exception>
    public static void ThrowIfNodeIsEmpty(CasPaxosClusterOptions options)
    {
        var errors = new ValidateOptionsResultBuilder();
        foreach (var (index, _) in options.Nodes.Index().Where(static node => string.IsNullOrWhiteSpace(node.Item)))
        {
            errors.AddError(
                "is empty. Set it to the address of a node, such as http://db0:7070.",
                $"{nameof(options.Nodes)}:{index}");
        }

        if (errors.Build() is { Failed: true } wrong)
        {
            throw OptionsCheck.ToException([new(Options.DefaultName, typeof(CasPaxosClusterOptions), wrong.Failures)]);
        }
    }
}
