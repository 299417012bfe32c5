using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>
/// Tries a build on stored data before it is deployed. It reads all states, snapshots and events with the build's own
/// classes and serializers. It starts no silo, and changes no data.
/// </summary>
public static class CasPaxosRehearsal
{
    /// <summary>Reports what this build cannot find or read, and what its next write would lose.</summary>
    /// <param name="services">The services of the silo's host. It must be built, but need not be started.</param>
    /// <param name="options">The source; null for the running cluster in the silo's settings.</param>
    /// <param name="cancellationToken">Stops the rehearsal.</param>
    /// <exception cref="ArgumentException">An option is invalid, or the services are not those of a silo.</exception>
    /// <exception cref="IOException">The source cannot be reached, is damaged, or needs another key.</exception>
    public static async Task<RehearsalReport> RehearseCasPaxosAsync(
        this IServiceProvider services, RehearsalOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        options ??= new RehearsalOptions();
        options.Validate();

        var (build, tally) = (new RehearsedBuild(services, new(Keys: null)), new FindingTally());
        tally.Add(grainType: "", key: null, build.ListRefusals());
        foreach (var gap in build.ListGaps(hasOneCluster: options is not { Backup: null, Cluster: null }))
        {
            tally.Add(grainType: "", key: null, [Observation.NotChecked(gap)]);
        }

        var keyFile = services.GetService<IOptions<CasPaxosOptions>>()?.Value.ContinuousBackupKeyFile;
        var source = await Task.Run(
            () => options.Backup is null
                ? new ClusterScan(services, options, CheckOf).RunAsync(cancellationToken)
                : new BackupScan(options, keyFile, CheckOf, tally.Warn).RunAsync(cancellationToken),
            cancellationToken);
        return tally.ToReport(source, options.Accepted);

        RegisterCheck CheckOf(RehearsedSource read) => new(new(services, read), tally);
    }

    /// <summary>Does the same as a command of the application, and prints the report.</summary>
    /// <param name="services">The services of the silo's host.</param>
    /// <param name="args">The arguments after the command's name. <c>--help</c> lists them.</param>
    /// <param name="cancellationToken">Stops the rehearsal.</param>
    /// <returns>The exit code: 0 if it passes, 9 if not, 1 for wrong arguments, 6 if it could not finish.</returns>
    public static Task<int> RunCasPaxosRehearsalAsync(
        this IServiceProvider services, IReadOnlyList<string> args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(args);
        return RehearsalCommand.RunAsync(services, args, System.Console.Out, System.Console.Error, cancellationToken);
    }
}
