using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Testing;

/// <summary>With <c>CAMPAIGN_DEFAULTS=1</c>, campaigns leave out the settings that only make them faster.</summary>
public static class CampaignDefaults
{
    public static bool AreKept { get; } = Environment.GetEnvironmentVariable("CAMPAIGN_DEFAULTS") == "1";

    /// <summary>Returns the settings, without the named ones if the defaults are kept.</summary>
    public static Dictionary<string, string> Drop(Dictionary<string, string> settings, params string[] names) =>
        AreKept ? settings.ExceptBy(names, static setting => setting.Key).ToDictionary() : settings;

    /// <summary>Configures options, unless the defaults are kept.</summary>
    public static void Hurry<T>(this IServiceCollection services, Action<T> configure)
        where T : class => services.Configure(AreKept ? static _ => { } : configure);
}
