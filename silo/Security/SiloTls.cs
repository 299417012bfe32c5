using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using CasPaxos.Grpc;
using CasPaxos.Grpc.Serving;
using CasPaxos.Orleans.Health;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace CasPaxos.Silo;

/// <summary>The TLS configuration: the certificate of this silo, and the certificates that it trusts.</summary>
internal sealed partial class SiloTls : ICertificateSource
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    private readonly LogThrottle _refusals = new(TimeProvider.System);
    private readonly TlsFiles _files;
    private readonly TlsSettings _settings;

    private SiloTls(TlsSettings settings, TlsFiles files)
    {
        _settings = settings;
        _files = files;
        if (!IsOfSilo(files.Certificate!))
        {
            throw new SettingsException([string.IsNullOrWhiteSpace(settings.SiloName)
                ? "Silo:Tls:CertificatePath: the other silos would refuse this certificate, because it is not for " +
                    "server authentication (extended key usage). This is how they distinguish silos from clients. " +
                    "Issue one for server and client authentication, or set Silo:Tls:SiloName to a name that only " +
                    "silos have."
                : $"Silo:Tls:CertificatePath: the certificate is not valid for '{settings.SiloName}', the name that " +
                    "Silo:Tls:SiloName requires for every silo."]);
        }

        files.Requirement = FindSiloProblem;
    }

    /// <inheritdoc/>
    public IReadOnlyList<CertificateInUse> Certificates =>
        [.. _files.Current.ListEnds("silo").Select(end => new CertificateInUse(end.Name, end.NotAfter))];

    /// <summary>Reads the certificate files, and again whenever they change; null if TLS is not configured.</summary>
    /// <exception cref="SettingsException">A file is missing or malformed.</exception>
    public static SiloTls? Load(TlsSettings settings)
    {
        try
        {
            return !settings.Enabled ? null : new SiloTls(settings, new TlsFiles(new TlsFileOptions
            {
                CertificatePath = settings.CertificatePath,
                CertificateKeyPath = settings.CertificateKeyPath,
                CertificatePassword = settings.CertificatePassword,
                AuthorityPath = settings.AuthorityPath,
                CheckRevocation = settings.CheckRevocation,
            }));
        }
        catch (TlsFileException failure)
        {
            throw new SettingsException([$"Silo:Tls:{failure.Setting}: {failure.Message}"]);
        }
    }

    /// <summary>Logs reloaded files and refused certificates from now on.</summary>
    public void LogTo(ILoggerFactory loggers) => _files.Logger = loggers.CreateLogger<TlsFiles>();

    /// <summary>
    /// Encrypts the connections of silos and clients. Their certificates distinguish them: that of a client is accepted
    /// at the gateway, but not at the port for silos.
    /// </summary>
    public void Protect(ISiloBuilder silo) => silo.Configure<SiloConnectionOptions>(connections =>
    {
        var silos = Options("a silo", RemoteCertificateMode.RequireCertificate, FindSiloProblem);
        var clients = Options(
            "an Orleans client",
            _settings.RequireClientCertificate
                ? RemoteCertificateMode.RequireCertificate
                : RemoteCertificateMode.AllowCertificate,
            static _ => null);
        connections.ConfigureSiloOutboundConnection(connection => connection.UseClientTls(silos));
        connections.ConfigureSiloInboundConnection(connection => connection.UseServerTls(silos));
        connections.ConfigureGatewayInboundConnection(connection => connection.UseServerTls(clients));
    });

    /// <summary>Encrypts the HTTP API. Callers may use a certificate instead of a token.</summary>
    public void Protect(HttpsConnectionAdapterOptions https)
    {
        // With a fixed certificate, Kestrel would look for its chain on the network.
        https.ServerCertificateSelector = (_, _) => _files.Certificate;
        https.OnAuthenticate = (_, ssl) => _files.ApplyTo(ssl);
        https.ClientCertificateMode = ClientCertificateMode.AllowCertificate;
        https.ClientCertificateValidation = (certificate, chain, errors) =>
            Admits("an HTTP caller", _files.FindProblem(certificate, chain, errors));
    }

    /// <summary>Returns the same configuration for the connections between nodes.</summary>
    /// <exception cref="SettingsException">There is no name to distinguish nodes from clients.</exception>
    public NodeTls ForNodes()
    {
        if (string.IsNullOrWhiteSpace(_settings.SiloName))
        {
            throw new SettingsException(
            [
                "Silo:Tls:SiloName: is missing. With https, nodes recognise each other by a name that only silos have.",
            ]);
        }

        var nodes = new NodeTls(_settings.SiloName) { Files = _files };
        if (nodes.IsNode(_files.Certificate))
        {
            _files.Requirement = nodes.FindNameProblem; // Stricter: a wildcard does not count.
        }

        return nodes;
    }

    private TlsOptions Options(string party, RemoteCertificateMode mode, Func<X509Certificate2, string?> check) => new()
    {
        LocalCertificate = _files.Certificate, // Orleans wants one here. Each handshake gets the current one.
        RemoteCertificateMode = mode,
        RemoteCertificateValidation = (certificate, chain, errors) =>
            Admits(party, _files.FindProblem(certificate, chain, errors) ?? check(certificate)),
        OnAuthenticateAsServer = (_, authentication) =>
            _files.ApplyTo((SslServerAuthenticationOptions)authentication.SslServerAuthenticationOptions),
        OnAuthenticateAsClient = (connection, authentication) =>
        {
            // Silos know each other only by IP address. So without an authority of our own, certificates must contain
            // the addresses.
            authentication.TargetHost = (connection.RemoteEndPoint as IPEndPoint)?.Address.ToString() ?? "";
            _files.ApplyTo((SslClientAuthenticationOptions)authentication.SslClientAuthenticationOptions);
        },
    };

    private bool Admits(string party, string? problem)
    {
        if (problem is not null && _files.Logger is { } logger && _refusals.Admit() is { } before)
        {
            LogRefused(logger, party, problem, before);
        }

        return problem is null;
    }

    private string? FindSiloProblem(X509Certificate2 certificate) => IsOfSilo(certificate) ? null
        : string.IsNullOrWhiteSpace(_settings.SiloName)
            ? "it is not for server authentication (extended key usage), as those of silos are"
            : $"it is not valid for '{_settings.SiloName}', the name in Silo:Tls:SiloName";

    /// <summary>
    /// True if the certificate belongs to a silo. With <c>SiloName</c>, it must contain this name. Otherwise it must be
    /// for server authentication, which client certificates are not.
    /// </summary>
    private bool IsOfSilo(X509Certificate2 certificate) => string.IsNullOrWhiteSpace(_settings.SiloName)
        ? certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .Any(usage => usage.EnhancedKeyUsages.OfType<Oid>().Any(purpose => purpose.Value == ServerAuthentication))
        : certificate.MatchesHostname(_settings.SiloName);

    [LoggerMessage(6160, LogLevel.Warning,
        "The certificate of {Party} is refused: {Problem}. {Before} earlier refusals were not logged.")]
    private static partial void LogRefused(ILogger logger, string party, string problem, int before);
}
