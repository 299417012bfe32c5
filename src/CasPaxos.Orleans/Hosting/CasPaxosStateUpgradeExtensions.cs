using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Hosting;

/// <summary>Registers the upgrades between the versions of a grain's state.</summary>
public static class CasPaxosStateUpgradeExtensions
{
    /// <summary>
    /// Lets all CASPaxos grain storages of the silo read the states of an earlier class as a later one. Upgrades form
    /// chains. A read changes nothing, and the grain's next write stores the new version.
    /// </summary>
    /// <typeparam name="TOld">The class that has written the states.</typeparam>
    /// <typeparam name="TNew">A class with a higher <see cref="StateVersionAttribute"/>.</typeparam>
    /// <param name="builder">The silo.</param>
    /// <param name="upgrade">Runs at each read of an old state. Its result must depend only on its argument.</param>
    /// <param name="downgrade">
    /// While it is given, states are still written as <typeparamref name="TOld"/>, so that the previous build can read
    /// them. A write that would lose data in this way is refused. A state that already has the new version keeps it.
    /// </param>
    /// <exception cref="ArgumentException">The version does not rise, or the new class has an upgrade.</exception>
    public static ISiloBuilder AddCasPaxosStateUpgrade<TOld, TNew>(
        this ISiloBuilder builder, Func<TOld, TNew> upgrade, Func<TNew, TOld>? downgrade = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddCasPaxosStateUpgrade(upgrade, downgrade);
        return builder;
    }
}

/// <summary>Does the same as <see cref="CasPaxosStateUpgradeExtensions"/> for the services of a silo.</summary>
public static class CasPaxosStateUpgradeServiceCollectionExtensions
{
    /// <inheritdoc cref="CasPaxosStateUpgradeExtensions.AddCasPaxosStateUpgrade"/>
    public static IServiceCollection AddCasPaxosStateUpgrade<TOld, TNew>(
        this IServiceCollection services, Func<TOld, TNew> upgrade, Func<TNew, TOld>? downgrade = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(upgrade);
        return FindProblem(services, typeof(TOld), typeof(TNew)) is { } problem
            ? throw new ArgumentException(
                $"The upgrade from {typeof(TOld).Name} to {typeof(TNew).Name} cannot be added. {problem}")
            : services.AddSingleton<StateUpgrade>(new StateUpgrade<TOld, TNew>(upgrade, downgrade));
    }

    private static string? FindProblem(IServiceCollection services, Type from, Type to)
    {
        var (earlier, later) = (StateClass.Of(from), StateClass.Of(to));
        if ((earlier.Problem ?? later.Problem) is { } problem)
        {
            return problem;
        }

        if (later.Version <= earlier.Version)
        {
            return $"It leads from version {earlier.Version} to version {later.Version}, but must raise it. The new " +
                $"class comes second, and needs [StateVersion({earlier.Version + 1L})] or more.";
        }

        var other = services.Where(static one => one.ServiceType == typeof(StateUpgrade))
            .Select(static one => (StateUpgrade)one.ImplementationInstance!).FirstOrDefault(one => one.To == to);
        return other is null
            ? null
            : $"{to.Name} already has an upgrade, from {other.From.Name}. Add one from each class to the next.";
    }
}
