using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Connections;

/// <summary>Settings for the incoming connections of a silo.</summary>
internal sealed class ConnectionGuardOptions
{
    /// <summary>The most secrets of a cluster at a time: the new one, and the one that it replaces.</summary>
    public const int SecretsMax = 2;

    /// <summary>The shortest secret, in characters.</summary>
    public const int SecretLengthMin = 32;

    /// <summary>See <see cref="CasPaxosOptions.ClusterSecrets"/>.</summary>
    public IList<string> ClusterSecrets { get; set; } = [];

    /// <summary>True if the port for silos admits only the certificates of silos, and so needs no secret.</summary>
    public bool HasSiloCertificates { get; set; }

    /// <summary>
    /// True if clients may call registers and nothing else: no management grains, no system targets, and no grains of
    /// the application or of other libraries. They may then send only calls, and no types of their own. Default false.
    /// </summary>
    public bool OnlyRegisters { get; set; }

    /// <summary>
    /// The time for the other end of a connection to identify itself. After it, the connection is closed. Default 10 s.
    /// </summary>
    public TimeSpan Patience { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>See <see cref="CasPaxosOptions.GatewayConnectionsMax"/>.</summary>
    public int GatewayConnectionsMax { get; set; } = CasPaxosOptions.GatewayConnectionsDefault;

    /// <summary>Reports each invalid secret, without its text.</summary>
    public static void Check(IList<string> secrets, string name, ValidateOptionsResultBuilder errors)
    {
        if (secrets.Count > SecretsMax)
        {
            errors.AddError($"there are {secrets.Count} secrets; a cluster has at most {SecretsMax}.", name);
        }

        for (var i = 0; i < secrets.Count; i++)
        {
            if (secrets[i] is not { Length: >= SecretLengthMin })
            {
                errors.AddError(
                    $"has {secrets[i]?.Length ?? 0} characters, and needs {SecretLengthMin} or more. " +
                    "'openssl rand -hex 32' creates a secret.",
                    $"{name}:{i}");
            }
        }
    }
}
