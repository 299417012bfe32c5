using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

/// <summary>The operator's <c>caspaxos</c> for nodes with the settings of <see cref="TestNodes"/>.</summary>
/// <param name="scope">Keeps the logs.</param>
/// <param name="nodes">They come before any others that the arguments name with <c>--direct</c>.</param>
internal sealed class NodeCommands(TestScope scope, IEnumerable<string> nodes)
{
    public SiloProcess Start(string arguments)
    {
        var at =
            arguments.IndexOf("--direct", StringComparison.Ordinal) is >= 0 and var index ? index : arguments.Length;
        return SiloProcess.Start(
            new Dictionary<string, string>
            {
                ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret,
                ["CASPAXOS_ALLOW_SHARED_SERVER"] = "true",
                ["CASPAXOS_TIMEOUT"] = "60", // Long, because the machine may be busy.
            },
            scope.PathOf($"command-{Guid.NewGuid():n}.log"),
            arguments.Insert(at, string.Concat(nodes.Select(static one => $" --direct {one} "))),
            program: Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"));
    }

    /// <summary>Returns all that the command has printed.</summary>
    /// <exception cref="InvalidOperationException">It has ended with another exit code.</exception>
    public async Task<string> RunAsync(string arguments, int exitCode = 0)
    {
        await using var command = Start(arguments);
        return await command.WaitForExitAsync(TimeSpan.FromMinutes(10)) is var ended && ended == exitCode
            ? command.ReadLog()
            : throw new InvalidOperationException($"{arguments}: exit code {ended}: {command.ReadLog()}");
    }
}
