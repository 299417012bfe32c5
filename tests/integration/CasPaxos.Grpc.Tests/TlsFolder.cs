using System.Collections.Concurrent;
using CasPaxos.Testing;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Grpc.Tests;

/// <summary>The TLS files of one process, and what is logged about them.</summary>
internal sealed class TlsFolder : ILoggerFactory, ILogger
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-tls-");

    public TlsFolder(TestCertificate own, params TestCertificate[] authorities)
    {
        Write("tls.crt", own.FullChain);
        Write("tls.key", own.Key);
        Write("ca.crt", string.Concat(authorities.Select(authority => authority.Pem)));
    }

    public ConcurrentQueue<string> Log { get; } = new();

    public TlsFileOptions Options => new()
    {
        CertificatePath = PathOf("tls.crt"),
        CertificateKeyPath = PathOf("tls.key"),
        AuthorityPath = PathOf("ca.crt"),
    };

    /// <summary>Returns why a session with the node fails; null if it succeeds.</summary>
    public static async Task<string?> TryAsync(Uri node, NodeSecurity security, TimeSpan? patience = null)
    {
        var options = TestCluster.Patient with { Security = security };
        options = options with { ConnectTimeout = patience ?? options.ConnectTimeout };
        using var slot = new GrpcSlotStore(node, 0, options);
        return (await slot.ProbeAsync(default)).Problem;
    }

    public static Task<string?> TryAsync(TestCluster node, NodeSecurity security) =>
        TryAsync(TestCluster.AddressOf(node.Servers[0].Port, "https"), security);

    public string PathOf(string name) => Path.Combine(_folder.FullName, name);

    public void Write(string name, string text) => File.WriteAllText(PathOf(name), text);

    /// <summary>Reads the files.</summary>
    public NodeSecurity Load(TlsFileOptions? options = null)
    {
        var tls = new NodeTls(TestCertificate.SiloName) { Files = new TlsFiles(options ?? Options) };
        tls.WatchFiles(this);
        return new NodeSecurity { Tls = tls };
    }

    public Task<TestCluster> StartAsync(NodeSecurity security) =>
        TestCluster.StartAsync(1, options => options with { Security = security }, this);

    public void Dispose() => _folder.Delete(recursive: true);

    ILogger ILoggerFactory.CreateLogger(string categoryName) => this;

    void ILoggerFactory.AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId id, TState state, Exception? failure, Func<TState, Exception?, string> format) =>
        Log.Enqueue($"{id.Id}: {format(state, failure)}");
}
