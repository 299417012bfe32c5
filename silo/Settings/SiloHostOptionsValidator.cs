using System.Net;
using CasPaxos.AdoNet;
using CasPaxos.Orleans.Direct;
using CasPaxos.Postgres;
using CasPaxos.Registers.Databases;
using Microsoft.Extensions.Options;

namespace CasPaxos.Silo;

/// <summary>
/// Reports all wrong settings at once. The messages contain no secrets.
/// </summary>
/// <param name="hasAccessRules">True if <c>CasPaxos:Access</c> has any rules.</param>
internal sealed class SiloHostOptionsValidator(bool hasAccessRules) : IValidateOptions<SiloHostOptions>
{
    public ValidateOptionsResult Validate(string? name, SiloHostOptions options)
    {
        var errors = new ValidateOptionsResultBuilder();
        errors.Within(options.SiloPort, 1, IPEndPoint.MaxPort, nameof(options.SiloPort));
        errors.Within(options.GatewayPort, 0, IPEndPoint.MaxPort, nameof(options.GatewayPort));
        errors.Within(options.PrimarySiloPort ?? 1, 1, IPEndPoint.MaxPort, nameof(options.PrimarySiloPort));
        if (options.SiloPort == options.GatewayPort)
        {
            errors.AddError(
                $"{options.GatewayPort} is also the {nameof(options.SiloPort)}.", nameof(options.GatewayPort));
        }

        if (!IPAddress.TryParse(options.AdvertisedIPAddress, out var address)
            || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
        {
            errors.AddError(
                $"'{options.AdvertisedIPAddress}' is not an address that others can connect to.",
                nameof(options.AdvertisedIPAddress));
        }

        NotEmpty(options.ClusterId, nameof(options.ClusterId), errors);
        NotEmpty(options.ServiceId, nameof(options.ServiceId), errors);
        CheckClustering(options, errors);
        errors.Within(
            options.ProbeTimeout, TimeSpan.FromSeconds(0.5), TimeSpan.FromMinutes(1), nameof(options.ProbeTimeout));
        errors.Within(options.MissedProbesMax, 1, 100, nameof(options.MissedProbesMax));
        errors.Within(options.HttpConnectionsMax, 1, 100_000, nameof(options.HttpConnectionsMax));
        errors.Within(options.HttpLeasesMax, 1, 100_000, nameof(options.HttpLeasesMax));
        errors.Within(options.HttpListingsMax, 1, 1_000, nameof(options.HttpListingsMax));
        CheckHttp(options, errors);
        CheckTls(options.Tls, errors);
        errors.Within(options.DrainTime, TimeSpan.Zero, TimeSpan.FromMinutes(1), nameof(options.DrainTime));
        errors.Within(
            options.ShutdownTimeout, TimeSpan.FromTicks(1), TimeSpan.FromMinutes(5), nameof(options.ShutdownTimeout));
        return errors.Build();
    }

    private static void CheckClustering(SiloHostOptions options, ValidateOptionsResultBuilder errors)
    {
        const string Setting = nameof(options.ClusteringConnectionString);
        if (!Enum.IsDefined(options.Clustering))
        {
            errors.AddError(
                $"{options.Clustering} is not one of Localhost, AdoNet, CasPaxos and Nodes.",
                nameof(options.Clustering));
        }
        else if (options.Clustering == ClusteringKind.AdoNet && string.IsNullOrWhiteSpace(
            options.ClusteringConnectionString))
        {
            errors.AddError("is missing: Clustering is AdoNet.", Setting);
        }

        if (options.PauseLimit is not null && options.Clustering != ClusteringKind.CasPaxos)
        {
            errors.AddError(
                $"has no effect, because Clustering is {options.Clustering} and not CasPaxos. With nodes, set " +
                "CasPaxos:Cluster:PauseLimit. Otherwise set ProbeTimeout.",
                nameof(options.PauseLimit));
        }

        if (!string.IsNullOrWhiteSpace(options.ClusteringConnectionString))
        {
            CheckConnection(options.ClusteringConnectionString, Setting, errors);
        }

        for (var slot = 0; slot < options.ClusteringDatabases.Count; slot++)
        {
            // The membership provider checks the connection strings of other products.
            if (ConnectionInvariant.Split(options.ClusteringDatabases[slot]) is (null, var postgres))
            {
                CheckConnection(postgres, $"{nameof(options.ClusteringDatabases)}:{slot}", errors);
            }
        }

        if (options.ClusteringDatabases.Count > Configuration.SlotsMax)
        {
            errors.AddError(
                $"there are {options.ClusteringDatabases.Count}; a cluster has at most {Configuration.SlotsMax}.",
                nameof(options.ClusteringDatabases));
        }
    }

    private static void CheckConnection(string connectionString, string setting, ValidateOptionsResultBuilder errors)
    {
        try
        {
            if (string.IsNullOrEmpty(Connections.Read(connectionString).Host))
            {
                errors.AddError("names no host.", setting);
            }
        }
        catch (Exception failure) when (ConnectionKeywords.IsUnreadable(failure))
        {
            // Leave out the exception's message, because it may quote a password in the connection string.
            errors.AddError($"cannot be read: {Connections.Explain(connectionString)}.", setting);
        }
    }

    private void CheckHttp(SiloHostOptions options, ValidateOptionsResultBuilder errors)
    {
        foreach (var url in HttpAddress.Split(options.HttpUrl))
        {
            if (HttpAddress.Read(url) is not { } address)
            {
                errors.AddError(
                    $"'{url}' is not an address such as http://127.0.0.1:8080: localhost, an IP address, or *.",
                    nameof(options.HttpUrl));
            }
            else if (address.IsHttps && !options.Tls.Enabled)
            {
                errors.AddError("is https, but there is no Tls:CertificatePath.", nameof(options.HttpUrl));
            }
            else if (!address.IsLoopback
                && !options.AllowOpenHttp
                && (!hasAccessRules || !address.IsHttps))
            {
                errors.AddError(
                    $"'{url}' can be reached from other machines. Use https, and rules in CasPaxos:Access. If nobody " +
                    $"else is on that network, you can set {nameof(options.AllowOpenHttp)} instead.",
                    nameof(options.HttpUrl));
            }
        }

        if (options.OtlpEndpoint is { } endpoint
            && !(Uri.TryCreate(endpoint, UriKind.Absolute, out var otlp) && otlp.Scheme is "http" or "https"))
        {
            errors.AddError("is not an address such as http://127.0.0.1:4317.", nameof(options.OtlpEndpoint));
        }
    }

    private static void CheckTls(TlsSettings tls, ValidateOptionsResultBuilder errors)
    {
        if (!tls.Enabled && !string.IsNullOrWhiteSpace(tls.AuthorityPath))
        {
            errors.AddError(
                $"is missing, but there is an {nameof(tls.AuthorityPath)}.",
                $"Tls:{nameof(tls.CertificatePath)}");
        }

        foreach (var (path, setting) in (IEnumerable<(string?, string)>)
            [
                (tls.CertificatePath, nameof(tls.CertificatePath)),
                (tls.CertificateKeyPath, nameof(tls.CertificateKeyPath)),
                (tls.AuthorityPath, nameof(tls.AuthorityPath)),
            ])
        {
            if (!string.IsNullOrWhiteSpace(path) && !File.Exists(path))
            {
                errors.AddError($"there is no file '{path}'.", $"Tls:{setting}");
            }
        }
    }

    private static void NotEmpty(string value, string name, ValidateOptionsResultBuilder errors)
    {
        if (string.IsNullOrWhiteSpace(value))
        {
            errors.AddError("is empty.", name);
        }
    }
}
