using CasPaxos.Grpc;

namespace CasPaxos.Client;

/// <summary>The nodes of a cluster, and the credentials for them.</summary>
/// <param name="Addresses">The addresses of the nodes.</param>
/// <param name="Options">The options for calls to them.</param>
internal sealed record NodeAccess(IReadOnlyList<Uri> Addresses, PeerOptions Options)
{
    private const int SecretLengthMin = 32; // Nodes accept no shorter secret.

    /// <summary>Enough for the largest value that a silo can allow. A tool must read whatever a cluster has.</summary>
    private const int FrameBytesMax = 128 * 1024 * 1024;

    /// <summary>True for an address of a node. No connection string begins in this way.</summary>
    public static bool IsAddress(string text) => text.StartsWith("http://", StringComparison.OrdinalIgnoreCase)
        || text.StartsWith("https://", StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads the addresses.</summary>
    /// <param name="addresses">The addresses as the user gave them.</param>
    /// <param name="secret">The secret that the nodes require; null to use only a certificate.</param>
    /// <param name="tls">The same TLS settings as for gateways; null for none.</param>
    /// <param name="patience">The longest waits.</param>
    /// <exception cref="CommandFailedException">An address is malformed, or there are no credentials.</exception>
    public static NodeAccess Read(
        IReadOnlyList<string> addresses, string? secret, TlsSettings? tls, ConnectPatience patience)
    {
        var nodes = addresses.Select((text, index) => ReadAddress(text, index + 1, addresses.Count)).ToList();
        var encrypted = nodes.Exists(node => node.Scheme == Uri.UriSchemeHttps);
        if (encrypted && nodes.Exists(node => node.Scheme == Uri.UriSchemeHttp))
        {
            throw CommandFailedException.Usage("Some nodes have http addresses, and others https. Use only one.");
        }

        if (encrypted && tls?.Host is null)
        {
            throw CommandFailedException.Usage(
                "Nodes with https are recognised by a name in all their certificates. Set it with --tls-host or " +
                "CASPAXOS_TLS_HOST.");
        }

        if (secret is null && !(encrypted && tls?.Files.Certificate is not null))
        {
            throw CommandFailedException.Usage(
                "Nodes require a secret: name its file with --secret-file or CASPAXOS_SECRET_FILE, or put the secret " +
                "into CASPAXOS_SECRET.");
        }

        if (secret is { Length: < SecretLengthMin })
        {
            throw CommandFailedException.Usage(
                $"The secret has {secret.Length} characters, but nodes require {SecretLengthMin} or more.");
        }

        var security = new NodeSecurity
        {
            Secrets = secret is null ? null : () => [secret],
            Tls = encrypted ? ToNodeTls(tls!) : null,
        };
        var usual = new PeerOptions { Security = security };
        return new NodeAccess(nodes, usual with
        {
            // A node that hangs does not cost these times, because the nodes are asked at once and a quorum is enough.
            DialTimeout = patience.Dial,
            ConnectTimeout = patience.Session,
            KeepAlive = patience.Session,
            AnswerTimeout = patience.Session,
            PageTimeout = patience.AtLeast(usual.PageTimeout),
            BatchTimeout = patience.AtLeast(usual.PageTimeout), // A batch may carry many large values.
            FrameBytesMax = FrameBytesMax,
        });
    }

    public static TimeSpan Longer(TimeSpan usual, TimeSpan wanted) =>
        TimeSpan.FromSeconds(Math.Min(Math.Max(wanted.TotalSeconds, usual.TotalSeconds), 60)); // A database's limit.

    /// <summary>
    /// Reads an address. The error does not quote the text, which may be a connection string with a password.
    /// </summary>
    private static Uri ReadAddress(string text, int number, int count) =>
        IsAddress(text) && Uri.TryCreate(text, UriKind.Absolute, out var address)
        && address is { PathAndQuery: "/", UserInfo: "", Fragment: "" }
            ? address
            : throw CommandFailedException.Usage(
                $"Address {number} of {count} is not like http://node0:7070 or http://[fd00::5]:7070. Separate " +
                "addresses by commas.");

    private static NodeTls ToNodeTls(TlsSettings tls) => new(tls.Host!)
    {
        Files = tls.Files,

        // The library itself checks the name. This checks only the authority.
        IsTrusted = (certificate, chain, errors) => tls.FindProblem(
            certificate, chain, errors & ~System.Net.Security.SslPolicyErrors.RemoteCertificateNameMismatch) is null,
    };
}
