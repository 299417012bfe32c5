using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans;

/// <summary>Applies the section <c>CasPaxos</c> of the host's configuration to the register service.</summary>
internal static class ServiceSettings
{
    private const string Cluster = "Cluster";

    /// <summary>The keys of the section that have options of their own.</summary>
    public static IReadOnlyList<string> Others { get; } = [Cluster, "Client"];

    public static void AddDefaults(ISiloBuilder builder)
    {
        var host = builder.Configuration;
        builder.Services.AddSingleton<SettingsMerge<CasPaxosOptions>>(AddOtherCallers);
        builder.Services.AddOptions<CasPaxosOptions>()
            .DefaultTo(host, HostSettings.Root, Others)
            .Configure<IServiceProvider>((options, services) =>
            {
                var cluster = HostSettings.Find(host, services, $"{HostSettings.Root}:{Cluster}");
                if (cluster.Exists()
                    && services.GetService<IServiceProviderIsService>()?.IsService(typeof(INodeSlots)) == false)
                {
                    SettingsWarnings.Add(
                        options, $"{cluster.Path} has no effect, because the silo does not call UseCasPaxosCluster.");
                }
            });
    }

    /// <summary>
    /// Adds the configured rules for tokens and certificates that have no rule yet. A rule in code must not switch off
    /// those that an operator has written for other callers.
    /// </summary>
    private static void AddOtherCallers(CasPaxosOptions options, CasPaxosOptions defaults)
    {
        var known = options.Access.Select(CredentialOf).ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var rule in defaults.Access.Where(rule => !known.Contains(CredentialOf(rule))))
        {
            options.Access.Add(rule);
        }
    }

    private static string? CredentialOf(CasPaxosAccessRule rule) => rule.Token is { } token
        ? Convert.ToHexString(AccessRules.Digest(token))
        : rule.TokenSha256?.Trim() ?? rule.Certificate?.Replace(":", "", StringComparison.Ordinal);
}
