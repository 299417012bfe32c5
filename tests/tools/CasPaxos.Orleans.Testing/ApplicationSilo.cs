using CasPaxos.Orleans.Connections;
using CasPaxos.Silo;

namespace CasPaxos.Orleans.Testing;

/// <summary>The host in <c>silo</c>, for a program that adds grains of its own to it.</summary>
public static class ApplicationSilo
{
    /// <summary>True if a <see cref="SiloProcessCluster"/> has started this process, as its program.</summary>
    public static bool IsAskedFor(string[] arguments) => arguments is ["run" or "init"];

    /// <summary>Runs a command of the host. The settings come from the environment.</summary>
    public static Task<int> RunAsync(string[] arguments, Action<ISiloBuilder> configure) => arguments is ["init"]
        ? InitCommand.RunAsync(resume: false, [], configure)
        : RunCommand.RunAsync(
            [],
            CancellationToken.None,
            silo => configure(silo.Configure<ConnectionGuardOptions>(guard => guard.OnlyRegisters = false)));
}
