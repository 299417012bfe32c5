using CasPaxos.Grpc.Sessions;

namespace CasPaxos.Grpc;

/// <summary>
/// How nodes and their clients authenticate each other: with a secret, with certificates, or with a secret over TLS.
/// A secret or TLS is always required, even if all nodes are on one machine.
/// </summary>
public sealed record NodeSecurity
{
    /// <summary>
    /// Returns the secrets, each with at least 32 characters. There is one secret, or two while it is being replaced.
    /// The method is called at the start of each session, so secrets can be replaced while nodes run. Null to use only
    /// certificates.
    /// </summary>
    /// <remarks>
    /// To replace a secret, first add the new one to all nodes and clients. Ten minutes later, remove the old one from
    /// all of them. A removed secret opens no new session, and existing sessions end within ten minutes.
    /// </remarks>
    public Func<IReadOnlyList<string>>? Secrets { get; init; }

    /// <summary>Encrypts the connections. Null for no encryption. Required if there are no secrets.</summary>
    public NodeTls? Tls { get; init; }

    /// <summary>Returns the current secrets; none if only certificates are used.</summary>
    /// <exception cref="InvalidOperationException">
    /// There are no secrets or too many, or one is too short.
    /// </exception>
    internal IReadOnlyList<string> ReadSecrets()
    {
        var secrets = Secrets?.Invoke() ?? [];
        if (Secrets is not null && secrets.Count is 0 or > FrameSeals.SecretsMax)
        {
            throw new InvalidOperationException(
                $"There are {secrets.Count} secrets, but a cluster has 1 to {FrameSeals.SecretsMax} at a time.");
        }

        var tooShort = secrets.FirstOrDefault(secret => secret is not { Length: >= FrameSeals.SecretLengthMin });
        return tooShort is null && !secrets.Contains(null!)
            ? secrets
            : throw new InvalidOperationException(
                $"A secret has {tooShort?.Length ?? 0} characters, but must have {FrameSeals.SecretLengthMin} or " +
                "more. Make one with 'openssl rand -hex 32'.");
    }

    /// <summary>Checks that the other side can be authenticated.</summary>
    /// <exception cref="ArgumentException">There are neither secrets nor TLS, or two certificates.</exception>
    internal void Validate(string name)
    {
        if (Secrets is null && Tls is null)
        {
            throw new ArgumentException(
                $"{name} has neither secrets nor TLS, so nodes and clients cannot be authenticated. Set " +
                $"{nameof(Secrets)} or {nameof(Tls)}.",
                name);
        }

        if (Tls?.FindConflict() is { } conflict)
        {
            throw new ArgumentException(conflict, name);
        }
    }
}
