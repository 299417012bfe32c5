using System.Collections.Concurrent;
using System.Security.Cryptography;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace CasPaxos.Grpc.Sessions;

/// <summary>
/// One session with a node, over its own connection. It sends requests, and assigns the replies to them. Safe for
/// concurrent use.
/// </summary>
internal sealed class PeerSession : IDisposable
{
    private const int NonceBytes = 32;
    private const int StrangerFrameBytes = 4096;

    private readonly ConcurrentDictionary<ulong, Pending> _pending = new();
    private readonly CancellationTokenSource _end = new();
    private readonly Lock _gate = new();
    private readonly GrpcChannel _channel;
    private readonly AsyncDuplexStreamingCall<Frame, Frame> _call;
    private readonly long _began = TimeProvider.System.GetTimestamp();
    private Conversation _conversation = null!; // Set by OpenAsync.
    private TimeSpan _length;
    private ulong _lastId;
    private volatile Exception? _broken;
    private int _users; // Guarded by _gate.
    private bool _retired; // Guarded by _gate.

    private PeerSession(Uri address, PeerService service, PeerOptions options, PeerConnection connection)
    {
        _channel = GrpcChannel.ForAddress(address, new GrpcChannelOptions
        {
            HttpHandler = connection.NewHandler(),
            DisposeHttpClient = true,
            MaxReceiveMessageSize = options.FrameBytesMax,
            MaxSendMessageSize = null, // The limit of the node applies, which is in its Welcome.
        });
        _call = service.Talk(_channel, new CallOptions(cancellationToken: _end.Token));
    }

    /// <summary>The longest body that the node accepts, in bytes.</summary>
    public int FrameBytesMax { get; private set; }

    /// <summary>True until the session ends or fails.</summary>
    public bool IsAlive => _broken is null;

    /// <summary>True after half of the session's time. The next session should then be opened.</summary>
    public bool IsOld => Age > _length / 2;

    /// <summary>True after the session's time is over. The node will soon end the session.</summary>
    public bool IsOver => Age > _length;

    private TimeSpan Age => TimeProvider.System.GetElapsedTime(_began);

    /// <summary>Connects to a node, and authenticates both sides.</summary>
    /// <exception cref="AcceptorUnavailableException">
    /// The node cannot be reached or authenticated. No request was sent.
    /// </exception>
    public static async Task<PeerSession> OpenAsync(Uri address, PeerService service, PeerOptions options)
    {
        PeerSession? session = null;
        var connection = new PeerConnection(options);
        using var deadline = RunningTime.Limit(options.ConnectTimeout);
        try
        {
            session = new PeerSession(address, service, options, connection);
            await session.GreetAsync(service.Name, options.Security).WaitAsync(deadline.Token);
            _ = Detached.Start(session.ReceiveAsync);
            return session;
        }
        catch (Exception failure)
        {
            session?.Dispose();
            var why = connection.Describe(failure);
            throw new AcceptorUnavailableException($"{address.Authority}: {why}", mayHaveTakenEffect: false, failure);
        }
    }

    /// <summary>Admits a caller. Each admitted caller must call <see cref="Leave"/> once.</summary>
    /// <returns>False if a new session has replaced this one.</returns>
    public bool TryEnter()
    {
        lock (_gate)
        {
            _users += _retired ? 0 : 1;
            return !_retired;
        }
    }

    /// <summary>Call it when an admitted caller has its answer, or no longer waits.</summary>
    public void Leave()
    {
        lock (_gate)
        {
            if (--_users > 0 || !_retired)
            {
                return;
            }
        }

        _ = Detached.Start(FinishAsync);
    }

    /// <summary>Admits no further callers, and closes the session after the last one has left.</summary>
    public void Retire()
    {
        lock (_gate)
        {
            _retired = true;
            if (_users > 0)
            {
                return;
            }
        }

        _ = Detached.Start(FinishAsync);
    }

    /// <summary>Sends a request, and waits for the whole answer. Only for admitted callers.</summary>
    /// <param name="request">The request. This method sets its id.</param>
    /// <param name="timeout">The longest wait.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>One reply, or several if the answer is long.</returns>
    /// <exception cref="AcceptorUnavailableException">
    /// There was no answer. The exception says whether the request may have taken effect.
    /// </exception>
    public async Task<IReadOnlyList<Reply>> AskAsync(
        Request request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var (sent, time) = (false, RunningTime.OfProcess);
        var began = time.GetTimestamp();
        request.Id = Interlocked.Increment(ref _lastId);
        try
        {
            if (!await _conversation.Turn.WaitAsync(timeout, time, cancellationToken))
            {
                throw new TimeoutException();
            }

            var pending = new Pending();
            _pending[request.Id] = pending;
            if (_broken is { } broken)
            {
                _conversation.Turn.Release();
                throw new IOException(broken.Message, broken);
            }

            sent = true;
            _ = SendAsync(request); // In the caller's context, because the request is its own.
            var left = timeout - time.GetElapsedTime(began);
            return await pending.Answer.WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, time, cancellationToken);
        }
        catch (Exception failure)
        {
            var what = failure switch
            {
                TimeoutException when sent => $"no answer within {timeout.TotalSeconds} s",
                TimeoutException => $"the request could not be sent within {timeout.TotalSeconds} s",
                OperationCanceledException => "the caller stopped waiting for the answer",
                RpcException answer => PeerConnection.DescribeAnswer(answer),
                _ => failure.Message,
            };
            throw new AcceptorUnavailableException(what, mayHaveTakenEffect: sent, failure);
        }
        finally
        {
            _pending.TryRemove(request.Id, out _);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => Break(new IOException("the session was closed"));

    private async Task GreetAsync(string service, NodeSecurity security)
    {
        var secrets = security.ReadSecrets();
        var hello = new Hello
        {
            Nonce = UnsafeByteOperations.UnsafeWrap(RandomNumberGenerator.GetBytes(NonceBytes)),
            ProtocolMin = Versions.ProtocolMin,
            ProtocolMax = Versions.Protocol,
            PackedRows = true,
        }.ToByteString();
        await _call.RequestStream.WriteAsync(new Frame { Body = hello });
        if (!await _call.ResponseStream.MoveNext(_end.Token))
        {
            throw new UnauthenticatedPeerException("it ended the session immediately");
        }

        var body = _call.ResponseStream.Current.Body;
        var welcome = Welcome.Parser.ParseFrom(body);
        if (Versions.FindConflictWithNode(welcome.ProtocolMin, welcome.ProtocolMax) is { } conflict)
        {
            throw new MalformedException(conflict);
        }

        if (welcome.Sealed != secrets.Count > 0)
        {
            // Never fall back to a session without seals if a secret is set. An attacker on the network could have
            // changed the Welcome.
            throw new UnauthenticatedPeerException(welcome.Sealed
                ? "it requires the cluster's secret, but none is set here"
                : "it does not prove that it knows the cluster's secret");
        }

        var (ours, theirs) = welcome.Sealed ? FrameSeals.Derive(secrets, service, hello, body) : default;

        if (welcome.FrameBytesMax < StrangerFrameBytes || welcome.SessionSeconds < 1)
        {
            throw new UnauthenticatedPeerException(
                $"its limits are invalid: {welcome.FrameBytesMax} bytes in a frame, {welcome.SessionSeconds} s in a " +
                "session");
        }

        FrameBytesMax = welcome.FrameBytesMax;
        _length = TimeSpan.FromSeconds(welcome.SessionSeconds);
        _conversation = new Conversation(_call.ResponseStream, _call.RequestStream, ours, theirs);
        await _conversation.Turn.WaitAsync(_end.Token);
        await _conversation.WriteAsync(message: null);
        if (await _conversation.ReadAsync(_end.Token) is not { IsEmpty: true })
        {
            throw new UnauthenticatedPeerException("its second frame is not empty, or is missing");
        }
    }

    /// <summary>Sends a request. Does not throw: if a write fails, the session ends.</summary>
    private async Task SendAsync(Request request)
    {
        try
        {
            await _conversation.WriteAsync(request);
        }
        catch (Exception failure)
        {
            Break(failure);
        }
    }

    /// <summary>
    /// Asks the node to end the session, which <see cref="ReceiveAsync"/> then notices. To cancel the call would throw
    /// exceptions on both sides. Does not throw.
    /// </summary>
    private async Task FinishAsync()
    {
        try
        {
            await _conversation.Turn.WaitAsync(_end.Token);
            await _call.RequestStream.CompleteAsync();
        }
        catch (Exception failure)
        {
            Break(failure);
        }
    }

    /// <summary>Receives replies, and assigns them to the pending requests. Does not throw.</summary>
    private async Task ReceiveAsync()
    {
        try
        {
            while (await _conversation.ReadAsync(_end.Token) is { } body)
            {
                var reply = Reply.Parser.ParseFrom(body);
                if (_pending.TryGetValue(reply.Id, out var pending)) // Otherwise the caller has stopped waiting.
                {
                    pending.Add(reply);
                }
            }

            Break(new IOException("the node ended the session"));
        }
        catch (Exception failure)
        {
            Break(failure);
        }
    }

    /// <summary>Ends the session. All pending requests fail.</summary>
    private void Break(Exception reason)
    {
        if (Interlocked.CompareExchange(ref _broken, reason, null) is not null)
        {
            return;
        }

        foreach (var pending in _pending.Values)
        {
            pending.Fail(reason);
        }

        _end.Cancel();
        _call.Dispose();
        _channel.Dispose();
    }

    /// <summary>A request in flight, and the parts of its answer that have arrived.</summary>
    private sealed class Pending
    {
        private readonly TaskCompletionSource<IReadOnlyList<Reply>> _whole =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        private readonly List<Reply> _parts = new(1);

        public Task<IReadOnlyList<Reply>> Answer => _whole.Task;

        public void Add(Reply reply)
        {
            _parts.Add(reply);
            if (!reply.More)
            {
                _whole.TrySetResult(_parts);
            }
        }

        public void Fail(Exception reason)
        {
            _whole.TrySetException(reason);
            _ = _whole.Task.Exception; // Marks the exception as observed, because the caller may have stopped waiting.
        }
    }
}

/// <summary>A gRPC service of nodes.</summary>
/// <param name="Name">Its full name.</param>
/// <param name="Talk">Opens a session.</param>
internal sealed record PeerService(
    string Name, Func<ChannelBase, CallOptions, AsyncDuplexStreamingCall<Frame, Frame>> Talk)
{
    public static readonly PeerService Acceptor = new(
        "caspaxos.v1.Acceptor", (channel, options) => new Wire.Acceptor.AcceptorClient(channel).Talk(options));

    public static readonly PeerService Gateways = new(
        "caspaxos.v1.Gateways", (channel, options) => new Gateways.GatewaysClient(channel).Talk(options));
}
