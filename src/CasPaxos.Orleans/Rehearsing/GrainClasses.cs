using System.Collections.Concurrent;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Configuration.Overrides;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Knows which class of this build a stored grain would get. Safe for concurrent use.</summary>
internal sealed class GrainClasses(IServiceProvider services, DeclaredKeys? declared)
{
    private const string NoClass =
        "This build has no grain class of this type. If the class was renamed, keep its type with [GrainType].";

    private readonly ConcurrentDictionary<GrainType, Type?> _classes = [];
    private readonly ConcurrentDictionary<(string Service, GrainType), KeyCheck?> _keys = [];
    private readonly GrainClassMap _map = services.GetRequiredService<GrainClassMap>();

    /// <summary>A provider may have a service id of its own.</summary>
    private readonly HashSet<string> _serviceIds =
    [
        services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId,
        .. services.GetServices<OptionsCheck>().Where(static check => check.Name is not "")
            .Select(check => services.GetProviderClusterOptions(check.Name).Value.ServiceId),
    ];

    public string ServiceId { get; } = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;

    /// <summary>Says that data belongs to another application; null if it belongs to this one.</summary>
    public Observation? FindOtherService(string service) => _serviceIds.Contains(service)
        ? null
        : Observation.NotChecked(
            $"It belongs to the service '{service}', and this build's ServiceId is '{ServiceId}'.");

    /// <summary>Returns the application's class of a type, or else null and why there is none.</summary>
    public Type? FindGrain(string service, GrainType type, out Observation obstacle)
    {
        var (other, grain) = (FindOtherService(service), FindClass(type));
        var isOfOrleans = grain is not null && ExemptStates.IsOfOrleans(grain.Assembly);
        obstacle = other ?? (isOfOrleans
            ? Observation.NotChecked("It belongs to Orleans itself.")
            : new(FindingKind.Unclaimed, "", "", NoClass));
        return other is null && !isOfOrleans ? grain : null;
    }

    /// <summary>Says why a class would not be called by a stored key; nothing if it would, or has no class.</summary>
    public IEnumerable<Observation> CheckKey(string service, GrainId grain)
    {
        var check = _keys.GetOrAdd((service, grain.Type), key => FindGrain(service, key.Item2, out _) is { } found
            ? new(
                found,
                declared?.KindOf(service, grain.Type) ?? KeyForm.Unknown,
                declared?.HadGuids(service, grain.Type) == true)
            : null);
        return check?.FindProblem(grain.Key) is { } problem ? [problem] : [];
    }

    /// <summary>Says why calls would not reach a grain that stored data names.</summary>
    /// <param name="service">The service of the data.</param>
    /// <param name="grain">The grain.</param>
    /// <param name="what">Names the data, such as "reminders".</param>
    /// <param name="handler">The name of the interface that the class needs for these calls; null for none.</param>
    public List<Observation> CheckTarget(string service, GrainId grain, string what, string? handler = null)
    {
        if (FindGrain(service, grain.Type, out var obstacle) is not { } found)
        {
            return [obstacle with { Reason = $"It has {what}. {obstacle.Reason}" }];
        }

        return handler is null || found.GetInterface(handler) is not null
            ? [.. CheckKey(service, grain)]
            : [new(FindingKind.Unclaimed, "", what, $"{MemberLoss.NameOf(found)} is no {handler}, so they fail.")];
    }

    public Type? FindClass(GrainType type) => _classes.GetOrAdd(type, Load);

    private Type? Load(GrainType type)
    {
        try
        {
            return _map.TryGetGrainClass(type, out var grain) && !grain.ContainsGenericParameters ? grain : null;
        }
        catch (Exception failure)
            when (failure is TypeLoadException or ArgumentException or InvalidOperationException or IOException)
        {
            return null; // The argument of a generic grain is gone.
        }
    }
}
