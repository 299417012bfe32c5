using System.Net.Security;
using CasPaxos.Grpc;
using CasPaxos.Orleans;

namespace Shop;

public static class SiloTls
{
    /// <summary>Encrypts the ports of nodes, silos and gateways, if the settings exist.</summary>
    public static void AddTo(ISiloBuilder silo, IConfigurationSection settings)
    {
        if (settings.Get<TlsFileOptions>() is not { } paths)
        {
            return;
        }

        var name = settings["SiloName"]
            ?? throw new InvalidOperationException($"Set {settings.Path}:SiloName to the name in the certificate.");
        var files = new TlsFiles(paths);
        silo.Configure<CasPaxosClusterOptions>(cluster => cluster.Tls = new NodeTls(name) { Files = files });
        silo.UseTls(tls =>
        {
            tls.LocalCertificate = files.Certificate;
            tls.RemoteCertificateValidation = files.Trusts;
            tls.OnAuthenticateAsServer = (_, ssl) =>
                files.ApplyTo((SslServerAuthenticationOptions)ssl.SslServerAuthenticationOptions);
            tls.OnAuthenticateAsClient = (_, ssl) =>
            {
                ssl.TargetHost = name;
                files.ApplyTo((SslClientAuthenticationOptions)ssl.SslClientAuthenticationOptions);
            };
        });
    }
}
