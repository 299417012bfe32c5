using CasPaxos.Grpc.Development;

namespace CasPaxos.Client;

/// <summary>Explains why the client uses this cluster. Closed.</summary>
internal closed record ConnectionOrigin
{
    /// <summary>The kind of origin, for programs.</summary>
    public abstract string Name { get; }

    /// <summary>The explanation, as the end of a sentence.</summary>
    public abstract string Why { get; }

    /// <summary>What to do if the cluster does not answer, in one line.</summary>
    public abstract string Advice { get; }

    /// <summary>The user has named the cluster.</summary>
    /// <param name="By">The option or the environment variable.</param>
    public sealed record Given(string By) : ConnectionOrigin
    {
        public override string Name => "given";

        public override string Why => $"given by {By}";

        public override string Advice =>
            "Start a silo, or name the address of one: --gateway HOST:PORT or CASPAXOS_GATEWAYS.";
    }

    /// <summary>The cluster runs on this machine, and was found through the context file.</summary>
    /// <param name="Path">The path of the context file.</param>
    /// <param name="Cluster">The contents of the file.</param>
    public sealed record Context(string Path, LocalContext Cluster) : ConnectionOrigin
    {
        public override string Name => "context-file";

        public override string Why =>
            $"run on this machine by process {Cluster.ProcessId}, as the context file {Path} says";

        public override string Advice =>
            $"They are from the context file {Path}. Process {Cluster.ProcessId}, which runs them, still exists. " +
            "Read its output, or name another cluster with --gateway HOST:PORT.";
    }

    /// <summary>Neither the user nor a context file names a cluster.</summary>
    /// <param name="ContextPath">The path without a context file; null if the client did not look for one.</param>
    public sealed record Assumed(string? ContextPath) : ConnectionOrigin
    {
        /// <summary>The applications on this machine, if none of them is clearly meant.</summary>
        public IReadOnlyList<Context> Applications { get; init; } = [];

        public override string Name => "default";

        public override string Why => ContextPath is null
            ? "the default: no option and no variable names a gateway"
            : $"the default: no option and no variable names a cluster, and there is no context file {ContextPath}";

        public override string Advice => Applications is not []
            ? $"Choose an application of this machine with {string.Join(", or ", Applications.Select(OptionsOf))}."
            : ContextPath is null
            ? "No gateway was given. Name the address of a silo: --gateway HOST:PORT or CASPAXOS_GATEWAYS."
            : $"No cluster was given, and there is no context file {ContextPath}. Start one by 'caspaxos-silo local'" +
                ", or name the address of a silo: --gateway HOST:PORT or CASPAXOS_GATEWAYS.";

        private static string OptionsOf(Context one) =>
            $"--gateway {string.Join(',', one.Cluster.Gateways)} --cluster-id {ShellText.Quote(one.Cluster.ClusterId)}";
    }

    /// <summary>Looks for a cluster on this machine: that of <c>local</c>, or else that of an application.</summary>
    /// <param name="clusterId">The id that the user has named; null for none.</param>
    /// <param name="serviceId">The same for the service.</param>
    /// <param name="environment">Reads a variable.</param>
    /// <exception cref="CommandFailedException">The context file cannot be used, or its cluster has ended.</exception>
    public static ConnectionOrigin Find(string? clusterId, string? serviceId, Func<string, string?> environment)
    {
        var path = ContextFile.FindPath(environment);
        var running = path is null ? [] : ApplicationChoice.List(path, clusterId, serviceId);
        var application = ApplicationChoice.Choose(running, ApplicationChoice.IsDefaultTaken);
        if (path is null || clusterId is not null || serviceId is not null)
        {
            // A user who names a cluster does not mean another one that happens to run here.
            return application ?? (ConnectionOrigin)new Assumed(ContextPath: null) { Applications = running };
        }

        try
        {
            var cluster = ContextFile.Read(path);
            return cluster is { IsAlive: true } ? new Context(path, cluster)
                : application is not null ? application
                : cluster is null ? new Assumed(path) { Applications = running }
                : throw new CommandFailedException(
                    ExitCodes.Failed,
                    $"The cluster {cluster.ClusterId} of the context file {path} is gone: process " +
                    $"{cluster.ProcessId}, which ran it, has ended without removing the file.\n" +
                    "Start one again by 'caspaxos-silo local', name another with --gateway HOST:PORT, or remove " +
                    "the file.");
        }
        catch (ContextException failure)
        {
            throw CommandFailedException.Usage(
                $"{failure.Message}\nOr name a cluster with --gateway HOST:PORT or CASPAXOS_GATEWAYS.");
        }
    }
}
