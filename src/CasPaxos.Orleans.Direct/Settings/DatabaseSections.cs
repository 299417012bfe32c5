using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Orleans.Direct;

/// <summary>Reads the databases of a provider from a configuration section.</summary>
internal static class DatabaseSections
{
    private static readonly string[] Prefixes = ["ConnectionString", "ConnectionName", "ServiceKey"];

    /// <summary>
    /// Sets options from a section. For a cluster with one slot, the section may have a single <c>ServiceKey</c>,
    /// <c>ConnectionName</c> or <c>ConnectionString</c> instead of a list, as with Orleans' own providers.
    /// </summary>
    /// <exception cref="OrleansConfigurationException">
    /// A value has the wrong type, or the section has both a list and a single value.
    /// </exception>
    public static void BindDatabases(this IConfiguration section, DirectRegisterOptions options)
    {
        section.BindTo(options, "ProviderType", "SerializerKey", "ConnectionString", "ConnectionName", "ServiceKey");
        Add(section, "ConnectionString", options.ConnectionStrings);
        Add(section, "ConnectionName", options.ConnectionNames);
        Add(section, "ServiceKey", options.ServiceKeys);
    }

    /// <summary>True if a section has databases of its own, in any of the forms.</summary>
    public static bool NamesDatabases(this IConfiguration section) => section.GetChildren().Any(static key =>
        (key.Value is [_, ..] || key.GetChildren().Any())
        && Prefixes.Any(prefix => key.Key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)));

    private static void Add(IConfiguration section, string name, IList<string> list)
    {
        if (section[name] is not { Length: > 0 } only)
        {
            return;
        }

        var path = section is IConfigurationSection { Path: var found } ? $"{found}:" : "";
        if (section.GetSection($"{name}s").GetChildren().Any())
        {
            throw new OrleansConfigurationException(
                $"{path}{name} and {path}{name}s are both set. Keep only the list, with one item for each replica.");
        }

        list.Add(only);
    }
}
