namespace CasPaxos.Grpc;

/// <summary>The settings of connections to the nodes of a cluster.</summary>
public sealed record PeerOptions
{
    internal const int FrameBytesDefault = 16 * 1024 * 1024;

    /// <summary>How this process and the nodes authenticate each other. Required.</summary>
    public required NodeSecurity Security { get; init; }

    /// <summary>
    /// The longest time to open a session, which includes the connection, TLS and authentication. Default 3 s; 10 ms to
    /// 10 min.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The longest wait for an answer over an open session. Default 1.25 s; 10 ms to 10 min. Reads and writes of
    /// registers wait for <see cref="PageTimeout"/> if that is longer, so that a late answer counts.
    /// </summary>
    public TimeSpan AnswerTimeout { get; init; } = TimeSpan.FromSeconds(1.25);

    /// <summary>
    /// The longest wait for a page of a scan, and for a step of the initialisation. Default 10 s; 10 ms to 10 min.
    /// </summary>
    public TimeSpan PageTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The time without traffic after which a connection is tested with an HTTP/2 ping. If the node does not answer the
    /// ping within the same time, the connection is closed. Default 2 s; 1 s to 10 min.
    /// </summary>
    public TimeSpan KeepAlive { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The longest message that this process accepts from a node, in bytes. It must be the same as at the nodes.
    /// Default 16 MiB; 64 KiB to 1 GiB.
    /// </summary>
    public int FrameBytesMax { get; init; } = FrameBytesDefault;

    /// <summary>
    /// Only for development: allows several replicas on one server, which is then a single point of failure. This gives
    /// a warning instead of an error. Default false.
    /// </summary>
    public bool AllowSharedServer { get; init; }

    /// <summary>
    /// The longest wait for the answers to a batch; null for the longer of <see cref="AnswerTimeout"/> and
    /// <see cref="PageTimeout"/>. It can be long, because <see cref="KeepAlive"/> ends the wait for a dead node.
    /// </summary>
    internal TimeSpan? BatchTimeout { get; init; }

    /// <summary>
    /// The longest wait for an address to accept the connection; null for <see cref="ConnectTimeout"/>. The kernel
    /// accepts at once even if the node is slow, so this can be shorter.
    /// </summary>
    internal TimeSpan? DialTimeout { get; init; }

    /// <summary>Checks all settings.</summary>
    /// <exception cref="ArgumentException">A setting is outside its range. The message names the first one.</exception>
    internal void Validate()
    {
        Security.Validate(nameof(Security));
        var least = TimeSpan.FromMilliseconds(10);
        var most = TimeSpan.FromMinutes(10);
        CheckRange(ConnectTimeout, least, most, nameof(ConnectTimeout));
        CheckRange(AnswerTimeout, least, most, nameof(AnswerTimeout));
        CheckRange(PageTimeout, least, most, nameof(PageTimeout));
        CheckRange(KeepAlive, TimeSpan.FromSeconds(1), most, nameof(KeepAlive)); // .NET allows no shorter time.
        CheckFrameBytes(FrameBytesMax);
    }

    /// <summary>Checks that these settings can be used with the address of a node.</summary>
    /// <exception cref="ArgumentException">The address is invalid. The message names it.</exception>
    internal void CheckAddress(Uri node)
    {
        if (FindProblem(node?.OriginalString) is { } problem)
        {
            throw new ArgumentException(problem, nameof(node));
        }
    }

    /// <summary>Returns why an address cannot be that of a node; null if it can.</summary>
    internal string? FindProblem(string? node)
    {
        var scheme = Security.Tls is null ? Uri.UriSchemeHttp : Uri.UriSchemeHttps;
        return Uri.TryCreate(node, UriKind.Absolute, out var address)
            && address.Scheme == scheme && address.PathAndQuery == "/"
            ? null
            : $"'{Redaction.OfName(node)}' is not the address of a node. " +
                $"{(Security.Tls is null ? "Without" : "With")} TLS, the address must be {scheme}://host:port. " +
                $"An IPv6 address needs brackets: {scheme}://[fd00::5]:7070.";
    }

    internal static void CheckRange(TimeSpan value, TimeSpan least, TimeSpan most, string name)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(value, least, name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, most, name);
    }

    internal static void CheckFrameBytes(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 64 * 1024, nameof(FrameBytesMax));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes, 1024 * 1024 * 1024, nameof(FrameBytesMax));
    }
}
