namespace CasPaxos.Orleans.Testing;

// What an operator does with the members of the cluster.
public sealed partial class SiloProcessCluster
{
    private NodeCommands Commands => new(_scope, Nodes.Select(static node => $"{node}"));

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
        await ChangeMembersAsync($"replace --slot {slot} --with {Nodes[silo].GetLeftPart(UriPartial.Authority)}");
        await Silos[silo].WaitUntilReadyAsync();
    }

    /// <summary>Starts a silo, and waits until its node can be reached.</summary>
    public async Task StartNodeAsync(int silo)
    {
        Silos[silo].Start();
        await Silos[silo].WaitUntilListeningAsync(Nodes[silo]);
    }

    /// <summary>Runs <c>caspaxos cluster</c> with these arguments.</summary>
    public Task ChangeMembersAsync(string arguments) => RunCommandAsync($"cluster {arguments}");

    /// <summary>Runs <c>caspaxos</c> with these arguments, directly on the nodes.</summary>
    /// <exception cref="InvalidOperationException">The command has failed. The message contains its output.</exception>
    public Task RunCommandAsync(string arguments) => Commands.RunAsync(arguments);

    /// <summary>Starts <c>caspaxos</c> with these arguments.</summary>
    public SiloProcess StartCommand(string arguments) => Commands.Start(arguments);
}
