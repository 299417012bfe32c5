using CasPaxos.Orleans.Storage;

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
