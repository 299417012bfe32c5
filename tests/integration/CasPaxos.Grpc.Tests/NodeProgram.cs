using System.Globalization;
using System.Net;
using CasPaxos.Grpc.Serving;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Grpc.Tests;

/// <summary>A node in a separate process, which tests can kill or pause.</summary>
internal static class NodeProgram
{
    /// <summary>
    /// The arguments are the port and the cluster's secret. The node runs until it is killed. With the argument
    /// <c>costs</c>, this prints the <see cref="CostReport"/> instead.
    /// </summary>
    public static async Task<int> RunAsync(string[] arguments)
    {
        if (arguments is ["costs"])
        {
            await CostReport.PrintAsync();
            return 0;
        }

        var port = int.Parse(arguments[0], CultureInfo.InvariantCulture);
        await using var server = new AcceptorServer(
            new MemoryNode().ToHosted(),
            new AcceptorServerOptions
            {
                Listen = new IPEndPoint(IPAddress.Loopback, port),
                Security = new NodeSecurity { Secrets = () => [arguments[1]] },
            },
            NullLoggerFactory.Instance);
        await server.StartAsync();
        await Task.Delay(Timeout.Infinite);
        return 0;
    }
}
