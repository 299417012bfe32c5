using CasPaxos.Orleans.Connections;
using CasPaxos.Silo;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// The program of a silo that can have slots in MariaDB: the host in <c>silo</c>, a storage for each connection string
/// in the configuration, and the <see cref="TallyGrain"/>.
/// </summary>
internal static class MixedSilo
{
    /// <summary>The setting that lets a silo host the grains of the application.</summary>
    public const string HostsGrains = "Chaos:HostsGrains";

    public static string Program { get; } = typeof(MixedSilo).Assembly.Location;

    /// <summary>Runs a command of the host.</summary>
    /// <param name="arguments">The command. The settings come from the environment.</param>
    public static Task<int> RunAsync(string[] arguments) => arguments is ["init"]
        ? InitCommand.RunAsync(resume: false, [], Configure)
        : RunCommand.RunAsync([], CancellationToken.None, Configure);

    private static void Configure(ISiloBuilder silo)
    {
        foreach (var connection in silo.Configuration.GetSection("ConnectionStrings").GetChildren())
        {
            silo.AddCasPaxosAdoNetSlot(connection.Key, options => options.Configure(storage =>
            {
                storage.Invariant = "MySql.Data.MySqlConnector";
                storage.ConnectionString = connection.Value;
            }));
        }

        silo.ConfigureLogging(logging => logging.AddFilter("CasPaxos.Audit", LogLevel.Warning));
        silo.Configure<ReminderOptions>(reminders => reminders.MinimumReminderPeriod = TallyGrain.Period);
        if (silo.Configuration.GetValue<bool>(HostsGrains))
        {
            silo.Configure<ConnectionGuardOptions>(guard => guard.OnlyRegisters = false);
        }
        else
        {
            // Calls to grains on a killed silo fail, whatever the storage is.
            silo.Services.PostConfigure<global::Orleans.Configuration.GrainTypeOptions>(
                grains => grains.Classes.Remove(typeof(TallyGrain)));
        }
    }
}
