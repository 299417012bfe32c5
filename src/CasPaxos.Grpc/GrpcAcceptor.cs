using CasPaxos.Acceptors;
using CasPaxos.Grpc.Sessions;
using CasPaxos.Grpc.Wire;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Grpc;

/// <summary>
/// An acceptor on another node. If the node is slow, hangs or cannot be reached, only its own answers are missing,
/// because no call lasts longer than the timeouts of <see cref="PeerOptions"/>. Safe for concurrent use.
/// </summary>
public sealed class GrpcAcceptor : IAcceptor, ISnapshotSource, IJournalSource, IDiskAcceptor
{
    private readonly Peer _peer;
    private readonly PeerOptions _options;
    private readonly SlotServers _servers;
    private readonly int _slot;
    private volatile bool _isAdmitted;

    internal GrpcAcceptor(Peer peer, PeerOptions options, int slot, Guid incarnation, SlotServers servers)
    {
        _peer = peer;
        _options = options;
        _servers = servers;
        _slot = slot;
        Incarnation = incarnation;
    }

    /// <summary>
    /// The incarnation that the node's store must have. With another one, the node refuses to answer.
    /// </summary>
    public Guid Incarnation { get; }

    bool IDiskAcceptor.IsCold => _peer.Disk.IsCold;

    TimeSpan IDiskAcceptor.ScanDebt => _peer.Disk.ScanDebt;

    ISnapshotStore ISnapshotSource.Snapshots => new GrpcSnapshots(_peer, _slot, Incarnation, _options.PageTimeout);

    IJournaledStore IJournalSource.Journal => new GrpcJournal(_peer, _slot, Incarnation, _options.PageTimeout);

    Task<SlotStatus> IJournalSource.StatusAsync(CancellationToken cancellationToken) => StatusAsync(cancellationToken);

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The batch is empty, or mixes lanes or epochs.</exception>
    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        Check(batch);
        try
        {
            await AdmitAsync(cancellationToken);
            return batch.Count <= WireCalls.CallsMax && BytesOf(batch) <= _peer.FrameBytesMax
                ? await AskOnceAsync(batch, cancellationToken)
                : await AskInPartsAsync(batch, _peer.FrameBytesMax, cancellationToken);
        }
        catch (AcceptorUnavailableException failure)
        {
            throw Named(failure);
        }
    }

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The limit is outside 1 to 10,000.</exception>
    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentOutOfRangeException.ThrowIfLessThan(request.Limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(request.Limit, 10_000);
        var scan = request.ToWire(Incarnation);
        try
        {
            await AdmitAsync(cancellationToken);
            var parts = await _peer.AskAsync(new Request { Scan = scan }, _options.PageTimeout, cancellationToken);
            return new ScanPage(WireRows.Join(parts), parts[^1].Rows?.Complete ?? false)
            {
                Floors = new Floors(parts[0].Rows?.Floor.ToBallot() ?? default, parts[0].Rows?.VersionFloor ?? 0),
                IsSparse = parts[^1].Rows?.Sparse ?? false,
            };
        }
        catch (MalformedException wrong)
        {
            throw Named(new AcceptorUnavailableException(wrong.Message, mayHaveTakenEffect: false, wrong));
        }
        catch (AcceptorUnavailableException failure)
        {
            throw Named(failure);
        }
    }

    /// <inheritdoc/>
    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        var configure = new Configure { Incarnation = Incarnation.ToWire(), Configuration = configuration.ToWire() };
        try
        {
            var replies = await _peer.AskAsync(
                new Request { Configure = configure }, _options.AnswerTimeout, cancellationToken);
            return replies[0].Configured?.Configuration.ToConfiguration();
        }
        catch (MalformedException wrong)
        {
            throw Named(new AcceptorUnavailableException(wrong.Message, mayHaveTakenEffect: true, wrong));
        }
        catch (AcceptorUnavailableException failure)
        {
            throw Named(failure);
        }
    }

    /// <summary>Returns the state of the node's store, for tools and health checks. Writes to it as a test.</summary>
    internal async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            var described = await DescribeAsync(withStatus: true, cancellationToken);

            // The node reports the status of whatever store it has, even if this is not the store of the slot.
            if (described.Identity?.ToIdentity() is { } found && found.Incarnation != Incarnation)
            {
                var problem = StoredIdentity.FindProblem(
                    found, _servers.Configuration?.ClusterId ?? found.ClusterId, Incarnation);
                return new SlotStatus($"replica {_slot}, {_peer.Place} does not serve: {problem}");
            }

            return described.Status?.ToStatus() ?? throw new MalformedException("The node did not return its status.");
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or MalformedException)
        {
            return new SlotStatus(
                $"replica {_slot}, {failure.Message}",
                Epoch: null, Floor: null, VersionFloor: null, RowsEstimate: null);
        }
    }

    /// <summary>
    /// Before the first request, checks that no other slot is on the same server. They would fail together (trap T-O5).
    /// </summary>
    private async ValueTask AdmitAsync(CancellationToken cancellationToken)
    {
        if (_isAdmitted)
        {
            return;
        }

        try
        {
            var described = await DescribeAsync(withStatus: false, cancellationToken);
            var server = described.Server.Length == 0 ? null : described.Server;
            await _servers.RefreshTwinsAsync(_servers.Configuration, _slot, server, cancellationToken);
            if (_servers.FindTwin(_slot, server) is { } problem)
            {
                throw new AcceptorUnavailableException($"refuses to serve: {problem}", mayHaveTakenEffect: false);
            }

            _isAdmitted = true;
        }
        catch (AcceptorUnavailableException failure)
        {
            // Only a read was sent, so the caller's request had no effect.
            throw new AcceptorUnavailableException(failure.Message, mayHaveTakenEffect: false, failure);
        }
    }

    private async Task<Description> DescribeAsync(bool withStatus, CancellationToken cancellationToken)
    {
        var request = new Request { Describe = new Describe { WithStatus = withStatus } };
        var replies = await _peer.AskAsync(request, _options.AnswerTimeout, cancellationToken);
        return replies[0].Description
            ?? throw new AcceptorUnavailableException("it did not return its description", mayHaveTakenEffect: false);
    }

    /// <summary>Sends a batch in one request.</summary>
    private async Task<IReadOnlyList<AcceptorReply>> AskOnceAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var ask = new Ask { Incarnation = Incarnation.ToWire(), Epoch = batch[0].Request.Epoch };
        ask.Calls.Capacity = batch.Count;
        for (var i = 0; i < batch.Count; i++)
        {
            ask.Calls.Add(batch[i].ToWire());
        }

        var timeout = _options.BatchTimeout ?? TimeSpans.Max(_options.AnswerTimeout, _options.PageTimeout);
        var parts = await _peer.AskAsync(new Request { Ask = ask }, timeout, cancellationToken);
        var replies = new List<AcceptorReply>(batch.Count);
        try
        {
            foreach (var part in parts)
            {
                foreach (var answer in part.Answers?.Answers_ ?? [])
                {
                    replies.Add(answer.ToReply());
                }
            }
        }
        catch (MalformedException wrong)
        {
            throw new AcceptorUnavailableException(wrong.Message, mayHaveTakenEffect: true, wrong);
        }

        return replies.Count == batch.Count
            ? replies
            : throw new AcceptorUnavailableException(
                $"it answered {batch.Count} calls with {replies.Count} replies", mayHaveTakenEffect: true);
    }

    /// <summary>
    /// Splits a batch that is too large for one request. Each part is sent after the answer to the one before, so that
    /// the calls take effect in their order. If a part fails, the parts after it are not sent.
    /// </summary>
    private async Task<IReadOnlyList<AcceptorReply>> AskInPartsAsync(
        IReadOnlyList<AcceptorCall> batch, int bytesMax, CancellationToken cancellationToken)
    {
        var replies = new List<AcceptorReply>(batch.Count);
        while (replies.Count < batch.Count)
        {
            var part = new List<AcceptorCall>();
            for (var bytes = 0L; replies.Count + part.Count < batch.Count && part.Count < WireCalls.CallsMax;)
            {
                var next = batch[replies.Count + part.Count];
                bytes += BytesOf(next);
                if (bytes > bytesMax)
                {
                    break;
                }

                part.Add(next);
            }

            if (part.Count == 0)
            {
                var bytes = BytesOf(batch[replies.Count]);
                replies.Add(new AcceptorReply.Denied(
                    $"Replica {_slot}, {_peer.Place}: the message with this value has about {bytes} bytes, but the " +
                    $"node accepts at most {bytesMax}. Raise FrameBytesMax at all nodes, or store a smaller value."));
                continue;
            }

            try
            {
                replies.AddRange(await AskOnceAsync(part, cancellationToken));
            }
            catch (AcceptorUnavailableException failure) when (replies.Count > 0)
            {
                var why = Named(failure).Message;
                replies.AddRange(part.Select(_ => new AcceptorReply.Failed(failure.MayHaveTakenEffect, why)));
                replies.AddRange(Enumerable.Repeat(
                    new AcceptorReply.Failed(MayHaveTakenEffect: false, why), batch.Count - replies.Count));
            }
        }

        return replies;
    }

    private static long BytesOf(IReadOnlyList<AcceptorCall> batch)
    {
        var bytes = 0L;
        for (var i = 0; i < batch.Count; i++)
        {
            bytes += BytesOf(batch[i]);
        }

        return bytes;
    }

    private static long BytesOf(AcceptorCall call) => WireCalls.CallBytesMax
        + (3 * call.Key.Text.Length) // The most bytes that UTF-8 needs for each UTF-16 code unit.
        + (call.Request is AcceptorRequest.Accept accept ? accept.Value.Length : 0);

    private static void Check(IReadOnlyList<AcceptorCall> batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        if (batch.Count == 0)
        {
            throw new ArgumentException("A batch must have at least one call.", nameof(batch));
        }

        var first = batch[0].Request;
        for (var i = 1; i < batch.Count; i++)
        {
            var request = batch[i].Request;
            if (request.Epoch != first.Epoch || WireValues.LaneOf(request) != WireValues.LaneOf(first))
            {
                throw new ArgumentException("All calls of a batch must have the same lane and epoch.", nameof(batch));
            }
        }
    }

    private AcceptorUnavailableException Named(AcceptorUnavailableException failure) =>
        new($"Replica {_slot}, {failure.Message}", failure.MayHaveTakenEffect, failure);
}
