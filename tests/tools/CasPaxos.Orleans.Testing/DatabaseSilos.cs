using System.Globalization;
using CasPaxos.Silo;

namespace CasPaxos.Orleans.Testing;

/// <summary>
/// Silos whose registers, membership, grain states and reminders are in databases of any products. Silo 0 has the
/// acceptor grains of the first database, and so on.
/// </summary>
public static class DatabaseSilos
{
    /// <summary>Starts a silo for each database, initialises the cluster, and waits until all are ready.</summary>
    /// <param name="databases">The connection strings of empty databases.</param>
    /// <param name="program">The program of the silos. Null for the host in <c>silo</c>.</param>
    /// <param name="settingsOf">Returns further settings of a silo, by its number.</param>
    public static Task<SiloProcessCluster> StartAsync(
        IReadOnlyList<string> databases,
        string? program = null,
        Func<int, Dictionary<string, string>>? settingsOf = null)
    {
        ArgumentNullException.ThrowIfNull(databases);
        return SiloProcessCluster.StartNodesAsync(
            new SiloProcessClusterOptions
            {
                Silos = databases.Count,
                Program = program ?? Path.Combine(AppContext.BaseDirectory, "caspaxos-silo.dll"),
                Settings = databases.Index().ToDictionary(static one => SettingOf(one.Index), static one => one.Item),
                SettingsOf = silo => new Dictionary<string, string>(settingsOf?.Invoke(silo) ?? [])
                {
                    ["CasPaxos:Slot"] = silo.ToString(CultureInfo.InvariantCulture),
                },
            },
            slots: 0);
    }

    /// <summary>Returns the name of the setting with the connection string of a replica.</summary>
    public static string SettingOf(int replica) => $"{SiloSettings.ClusterSection}:Nodes:{replica}";
}
