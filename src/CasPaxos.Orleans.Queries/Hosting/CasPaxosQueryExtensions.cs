using CasPaxos.Orleans;
using CasPaxos.Orleans.Queries;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Orleans.Hosting;

/// <summary>Adds views and projections to silos. A silo whose mapping does not fit its grains does not start.</summary>
public static class CasPaxosQueryExtensions
{
    private const int NameLengthMax = 64;

    /// <summary>Keeps rows of all grains in a SQLite file of this silo, as an <see cref="IGrainView{T}"/>.</summary>
    /// <typeparam name="TContext">Its constructor takes <see cref="DbContextOptions{TContext}"/>.</typeparam>
    /// <param name="builder">The silo.</param>
    /// <param name="name">1 to 64 ASCII letters, digits, hyphens or underscores.</param>
    /// <param name="version">1 or more. Another version builds the view again.</param>
    /// <param name="map">Adds the mappings.</param>
    public static ISiloBuilder AddCasPaxosView<TContext>(
        this ISiloBuilder builder, string name, int version, Action<GrainMap> map)
        where TContext : DbContext
    {
        var definition = Define(builder, QueryDefinition.View, name, version, map);
        var services = builder.Services;
        if (services.Any(static service => service.ServiceType == typeof(GrainView<TContext>)))
        {
            throw new ArgumentException(
                $"{typeof(TContext).Name} has a view already. Give '{name}' a context of its own.", nameof(name));
        }

        services.TryAddSingleton<ViewFolder>();
        services.AddSingleton(provider => new GrainView<TContext>(definition, provider));
        services.AddSingleton<IGrainView<TContext>>(Find);
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(Find);
        return builder;

        static GrainView<TContext> Find(IServiceProvider provider) =>
            provider.GetRequiredService<GrainView<TContext>>();
    }

    /// <summary>Keeps rows of all grains in your PostgreSQL. One silo at a time writes them.</summary>
    /// <typeparam name="TContext">Add it with <c>AddDbContextFactory</c>. Your migrations make its tables.</typeparam>
    /// <param name="builder">The silo.</param>
    /// <param name="name">1 to 64 ASCII letters, digits, hyphens or underscores.</param>
    /// <param name="version">1 or more. A higher one maps all grains again, and stops the lower ones.</param>
    /// <param name="map">Adds the mappings.</param>
    public static ISiloBuilder AddCasPaxosProjection<TContext>(
        this ISiloBuilder builder, string name, int version, Action<GrainMap> map)
        where TContext : DbContext
    {
        var definition = Define(builder, QueryDefinition.Projection, name, version, map);
        if (ListAdded(builder).FirstOrDefault(other => other.Kind == definition.Kind && other.Name != name
            && other.Map.RowTypes.Overlaps(definition.Map.RowTypes)) is { } rival)
        {
            throw new ArgumentException(
                $"The projections '{rival.Name}' and '{name}' share a row type, so each could delete rows of the " +
                "other. Put these mappings into one projection.",
                nameof(map));
        }

        builder.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            provider => new Projection<TContext>(definition, provider));
        return builder;
    }

    private static IEnumerable<QueryDefinition> ListAdded(ISiloBuilder builder) =>
        builder.Services.Select(static service => service.ImplementationInstance).OfType<QueryDefinition>();

    private static QueryDefinition Define(
        ISiloBuilder builder, string kind, string name, int version, Action<GrainMap> map)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(map);
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        if (name.Length is 0 or > NameLengthMax
            || !name.All(one => char.IsAsciiLetterOrDigit(one) || one is '-' or '_'))
        {
            throw new ArgumentException(
                $"A {kind} cannot be named '{name}'. Use 1 to {NameLengthMax} ASCII letters, digits, hyphens or " +
                "underscores.",
                nameof(name));
        }

        var definition = new QueryDefinition(kind, name, version, new GrainMap());
        if (ListAdded(builder).Any(other => other.Title.Equals(definition.Title, StringComparison.OrdinalIgnoreCase)))
        {
            throw new ArgumentException($"The {kind} '{name}' was added twice. Give each its own name.", nameof(name));
        }

        map(definition.Map);
        builder.Services.AddSingleton(definition);
        return definition.Map.Sources.Count > 0
            ? definition
            : throw new ArgumentException($"The {kind} '{name}' maps nothing. Call State or Events.", nameof(map));
    }
}
