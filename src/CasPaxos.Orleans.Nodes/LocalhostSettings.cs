using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Orleans;

/// <summary>The settings of the only node of a development cluster.</summary>
internal sealed class LocalhostSettings(string dataDirectory, IConfiguration host)
{
    /// <summary>
    /// The store records this address, so it must be the same at each start. Nobody connects to it, because the only
    /// silo uses its store directly. The node listens on a free port, so that several applications can run at once.
    /// </summary>
    public const string Address = "http://localhost:7070";

    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private readonly Lazy<string> _listen = new(FindFreePort);

    /// <exception cref="OrleansConfigurationException">The host has the settings of a real cluster.</exception>
    public void ApplyTo(CasPaxosClusterOptions options, IServiceProvider services)
    {
        if (HostSettings.Find(host, services, ClusterSections.Path).Exists())
        {
            throw new OrleansConfigurationException(
                $"UseCasPaxosLocalhostCluster is for development, but the configuration has {ClusterSections.Path}, " +
                "which describes a real cluster. To join that cluster, call UseCasPaxosCluster instead. Otherwise " +
                "move the section to a place that development does not read, such as appsettings.Production.json.");
        }

        options.Nodes.Add(Address);
        options.ClusterSecrets.Add(_secret);
        (options.Node, options.Listen, options.DataDirectory) = (Address, _listen.Value, dataDirectory);
        options.AllowAnyFileSystem = true;
    }

    /// <exception cref="OrleansConfigurationException">Other code has described a cluster too.</exception>
    public void Check(CasPaxosClusterOptions options)
    {
        if (options is not { Nodes: [Address], Node: Address, Databases: [] }
            || options.DataDirectory != dataDirectory)
        {
            throw new OrleansConfigurationException(
                "UseCasPaxosLocalhostCluster describes the whole cluster, but other code sets its nodes or its " +
                "folder too. Call either UseCasPaxosLocalhostCluster or UseCasPaxosCluster, once.");
        }
    }

    private static string FindFreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return $"{listener.LocalEndpoint}";
    }
}
