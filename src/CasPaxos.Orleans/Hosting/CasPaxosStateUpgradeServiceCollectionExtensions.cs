using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Hosting;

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
