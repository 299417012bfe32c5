using System.Net;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Transactions;

/// <summary>A silo in a process of its own.</summary>
internal sealed class SiloUnderTest : LoggedProcess
{
    private SiloUnderTest(string log, IReadOnlyList<string> line, IPEndPoint gateway)
        : base(log, line) => Gateway = gateway;

    public IPEndPoint Gateway { get; }

    /// <summary>Starts a silo.</summary>
    /// <param name="log">The file for its output.</param>
    /// <param name="address">Its address.</param>
    /// <param name="launcher">A command that starts it, for example in a network namespace. May be empty.</param>
    /// <param name="stores">The settings that name its stores.</param>
    public static SiloUnderTest Start(
        string log, IPAddress address, IReadOnlyList<string> launcher, IReadOnlyDictionary<string, string> stores)
    {
        var gateway = new IPEndPoint(address, FreePorts.Next());
        string[] line =
        [
            .. launcher, "dotnet", "exec", typeof(SiloHost).Assembly.Location, SiloHost.Verb,
            $"--Gateway={gateway}", $"--SiloPort={FreePorts.Next()}",
            .. stores.Select(setting => $"--{setting.Key}={setting.Value}"),
        ];
        var silo = new SiloUnderTest(log, line, gateway);
        silo.Start();
        return silo;
    }
}
