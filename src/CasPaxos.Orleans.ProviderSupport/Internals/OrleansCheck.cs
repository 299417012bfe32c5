using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Orleans.Guarding;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Stops the start of a silo if the loaded Orleans differs from <see cref="OrleansInternals"/>. Most differences would
/// otherwise be silent: a filter that waits for a call with an old name just never runs. A hook that
/// only makes things faster or smoother gets a warning instead, and is not used.
/// </summary>
internal sealed partial class OrleansCheck(LoadedOrleans orleans, ILogger<OrleansCheck> logger)
    : IConfigurationValidator
{
    /// <summary>The version of Orleans with which this library was built and tested.</summary>
    public static string TestedPatch { get; } = typeof(OrleansCheck).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(static one => one.Key == "OrleansVersion").Value!;

    /// <summary>Its major and minor version.</summary>
    public static string Tested { get; } = MinorOf(TestedPatch);

    public static void AddTo(IServiceCollection services)
    {
        OwnSerializers.AddTo(services);
        services.TryAddSingleton<LoadedOrleans>();
        services.TryAddEnumerable(ServiceDescriptor.Transient<IConfigurationValidator, OrleansCheck>());
    }

    /// <exception cref="OrleansConfigurationException">An assumption does not hold.</exception>
    public void ValidateConfiguration()
    {
        var (skipped, broken) = (Describe(OrleansHooks.Optional), Describe(OrleansHooks.Required));
        if (broken is not "")
        {
            throw new OrleansConfigurationException(
                $"CasPaxos.Orleans cannot run on Orleans {orleans.Version}, because internal types of Orleans are " +
                $"missing or have changed: {broken}. Use version {Tested} of all packages of Orleans, or a newer " +
                "CasPaxos.Orleans.");
        }

        // The guard of transactions checks its own, because it can be turned off.
        if (OrleansMembers.FindMissing(orleans, static name => name != TransactionGuard.Library) is { } missing)
        {
            throw new OrleansConfigurationException(
                $"CasPaxos.Orleans cannot run on Orleans {orleans.Version}, because public members of Orleans are " +
                $"missing or have changed: {missing}. Use version {Tested} of all packages of Orleans, or a newer " +
                "CasPaxos.Orleans.");
        }

        if (skipped is not "")
        {
            LogSkipped(orleans.Version, skipped, Tested);
        }

        if (MinorOf(orleans.Version) != Tested)
        {
            LogUntested(orleans.Version, Tested);
        }
    }

    private static string MinorOf(string version) => string.Join('.', version.Split('.').Take(2));

    private string Describe(IEnumerable<OrleansAssumption> assumptions) => string.Join(
        "; ",
        from one in assumptions
        where OrleansHooks.IsBroken(orleans, one)
        select $"{one.Type}, which it needs to {one.Purpose}");

    [LoggerMessage(4874, LogLevel.Warning,
        "Internal types of Orleans {Loaded} are missing or have changed, and CasPaxos.Orleans does without them: " +
        "{Hooks}. No data is at risk. Use version {Tested} of Orleans, or a newer CasPaxos.Orleans.")]
    private partial void LogSkipped(string loaded, string hooks, string tested);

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
    private readonly ConcurrentDictionary<string, Assembly?> _loaded = [];

    /// <summary>Its other attributes have only the major version. This one goes on with a commit.</summary>
    public virtual string Version => typeof(IClusterClient).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
        .Split(' ', '+')[0].TrimEnd('.') ?? "unknown";

    /// <summary>Our libraries. One that the silo uses has added its services, and so it is loaded.</summary>
    public virtual IEnumerable<Assembly> Libraries => AppDomain.CurrentDomain.GetAssemblies().Where(
        static one => !one.IsDynamic && one.FullName?.StartsWith("CasPaxos.", StringComparison.Ordinal) == true);

    public virtual bool Has(string assembly) => Load(assembly) is not null;

    public virtual Type? Find(string assembly, string type) => Load(assembly)?.GetType(type);

    private Assembly? Load(string assembly) => _loaded.GetOrAdd(assembly, TryLoad);

    private static Assembly? TryLoad(string assembly)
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
