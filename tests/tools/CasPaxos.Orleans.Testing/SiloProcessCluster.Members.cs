namespace CasPaxos.Orleans.Testing;

// What an operator does with the cluster.
public partial class SiloProcessCluster
{
    /// <summary>Kills a silo, and deletes the store of its node.</summary>
    public async Task LoseAsync(int silo)
    {
        await Silos[silo].KillAsync();
        Directory.Delete(DataDirectoryOf(silo), recursive: true);
    }

    /// <summary>
    /// Starts a lost silo with an empty store, and puts it in the place of a slot, as an operator does. Waits until it
    /// is ready.
    /// </summary>
    public async Task ReplaceAsync(int slot, int silo)
    {
        await StartNodeAsync(silo);
        await ChangeMembersAsync($"replace --slot {slot} --with {Members[silo].Seed}");
        await Silos[silo].WaitUntilReadyAsync();
    }

    /// <summary>Starts a silo, and waits until its node can be reached.</summary>
    public Task StartNodeAsync(int silo) => ((NodeReplica)Members[silo]).StartAsync();

    /// <summary>Runs <c>caspaxos cluster</c> with these arguments.</summary>
    public Task ChangeMembersAsync(string arguments) => RunCommandAsync($"cluster {arguments}");

    /// <summary>Runs <c>caspaxos</c> directly on the members, and returns all that it has printed.</summary>
    /// <exception cref="InvalidOperationException">It has ended with another exit code.</exception>
    public async Task<string> RunCommandAsync(string arguments, int exitCode = 0) =>
        await TryCommandAsync(arguments) is var (ended, output) && ended == exitCode
            ? output
            : throw new InvalidOperationException($"{arguments}: exit code {ended}: {output}");

    /// <summary>Waits for a <see cref="StartCommand"/>, however it ends.</summary>
    public async Task<(int ExitCode, string Output)> TryCommandAsync(
        string arguments, IEnumerable<string?>? seeds = null, string? programs = null)
    {
        await using var command = StartCommand(arguments, seeds, programs);
        return (await command.WaitForExitAsync(TimeSpan.FromMinutes(10)), command.ReadLog());
    }

    /// <summary>Starts <c>caspaxos</c>.</summary>
    /// <param name="arguments">Words with spaces between them.</param>
    /// <param name="seeds">They come before those of its own <c>--direct</c>. Null for the members.</param>
    /// <param name="programs">The folder with another release of the command.</param>
    public SiloProcess StartCommand(string arguments, IEnumerable<string?>? seeds = null, string? programs = null)
    {
        var direct = (seeds ?? Members.Select(static member => member.Seed)).OfType<string>();
        var at =
            arguments.IndexOf("--direct", StringComparison.Ordinal) is >= 0 and var index ? index : arguments.Length;
        var command = Scope.AddClient(new SiloProcess(
            Scope.PathOf($"command-{DateTime.Now:HHmmss}-{Guid.NewGuid():n}.log"),
            arguments.Insert(at, string.Concat(direct.Select(static one => $" --direct {one} "))),
            Path.Combine(programs ?? AppContext.BaseDirectory, "caspaxos-cli.dll")));
        command.Set("CASPAXOS_SECRET", ClusterSecret);
        command.Set("CASPAXOS_ALLOW_SHARED_SERVER", "true");
        if (Options.HasPatientCommands)
        {
            command.Set("CASPAXOS_TIMEOUT", "60");
        }

        command.Start();
        return command;
    }
}
