using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Stops the start of a silo if the loaded Orleans differs from <see cref="OrleansInternals"/>. Most differences would
/// otherwise be silent: a filter that waits for a call with an old name just never runs.
/// </summary>
internal sealed partial class OrleansCheck(LoadedOrleans orleans, ILogger<OrleansCheck> logger)
    : IConfigurationValidator
{
    /// <summary>The major and minor version of Orleans with which this library was built and tested.</summary>
    public static string Tested { get; } = MinorOf(typeof(OrleansCheck).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(static one => one.Key == "OrleansVersion").Value!);

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<LoadedOrleans>();
        services.TryAddEnumerable(ServiceDescriptor.Transient<IConfigurationValidator, OrleansCheck>());
    }

    /// <exception cref="OrleansConfigurationException">An assumption does not hold.</exception>
    public void ValidateConfiguration()
    {
        var broken = OrleansAssumptions.All.Where(IsBroken)
            .Select(static one => $"{one.Type}, which it needs to {one.Purpose}").ToList();
        if (broken.Count > 0)
        {
            throw new OrleansConfigurationException(
                $"CasPaxos.Orleans cannot run on Orleans {orleans.Version}, because internal types of Orleans are " +
                $"missing or have changed: {string.Join("; ", broken)}. Use version {Tested} of all packages of " +
                "Orleans, or a newer CasPaxos.Orleans.");
        }

        if (MinorOf(orleans.Version) != Tested)
        {
            LogUntested(orleans.Version, Tested);
        }
    }

    private static string MinorOf(string version) => string.Join('.', version.Split('.').Take(2));

    private bool IsBroken(OrleansAssumption assumption)
    {
        try
        {
            return orleans.Has(assumption.OnlyWith ?? assumption.Assembly) && orleans.Has(assumption.Assembly)
                && !(orleans.Find(assumption.Assembly, assumption.Type) is { } type && assumption.Holds(type));
        }
        catch (Exception)
        {
            return true; // Reflection has many ways to say that a member is not what it was.
        }
    }

    [LoggerMessage(4895, LogLevel.Warning,
        "This silo runs Orleans {Loaded}, but CasPaxos.Orleans was tested only with {Tested}. Its streams, journals " +
        "and jobs rely on the order of Orleans' calls. Use the tested version, or a newer CasPaxos.Orleans.")]
    private partial void LogUntested(string loaded, string tested);
}

/// <summary>The assemblies of this process.</summary>
/// <remarks>It is not sealed, so that tests can stand in for another Orleans.</remarks>
#pragma warning disable CA1852
internal class LoadedOrleans
#pragma warning restore CA1852
{
    /// <summary>Its other attributes have only the major version. This one goes on with a commit.</summary>
    public virtual string Version => typeof(IClusterClient).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
        .Split(' ', '+')[0].TrimEnd('.') ?? "unknown";

    public virtual bool Has(string assembly) => Load(assembly) is not null;

    public virtual Type? Find(string assembly, string type) => Load(assembly)?.GetType(type);

    private static Assembly? Load(string assembly)
    {
        try
        {
            return Assembly.Load(assembly);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }
}
