using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Stops the start of a silo that strangers could use or overhear. Each port that other machines can reach needs TLS,
/// and such a gateway needs an access rule, unless the operator has declared the network trusted.
/// </summary>
internal sealed class PortCheck(IOptions<CasPaxosOptions> options, IServiceProvider services) : IConfigurationValidator
{
    /// <exception cref="OrleansConfigurationException">A port is unprotected.</exception>
    public void ValidateConfiguration()
    {
        if (options.Value.AllowOpenSiloPort)
        {
            return;
        }

        var gateway = SiloPort.Gateway(services);
        SiloPort[] ports = [.. services.GetServices<SiloPort>(), SiloPort.ForSilos(services), gateway];
        var plain = ports.Where(static port => port.OpenAddress is not null && !port.HasTls()).ToList();
        List<string> problems = [];
        if (plain.Count > 0)
        {
            var places = plain.Select(static port => $"{port.Name} at {port.OpenAddress}");
            problems.Add(
                $"Other machines can reach {string.Join(" and ", places)} without TLS, so others on the network " +
                "could read values and access tokens. Set up TLS, as docs/security.md shows.");
        }

        if (gateway.OpenAddress is { } address && options.Value.Access.Count == 0)
        {
            problems.Add(
                $"Other machines can reach the gateway at {address}, and there is no access rule, so any of them " +
                "could read and change registers, locks and streams. Add a rule to CasPaxos:Access.");
        }

        if (problems.Count > 0)
        {
            throw new OrleansConfigurationException(
                $"{string.Join(' ', problems)} If you trust everybody who can reach this silo, you can set " +
                $"CasPaxos:{nameof(CasPaxosOptions.AllowOpenSiloPort)} to true instead. That waives TLS and access " +
                "rules. Secrets and rules that you set still apply.");
        }
    }
}
