using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Tests;

/// <summary>An acceptor that counts its requests. Tests can hold it, let it fail, or let it lose its replies.</summary>
internal sealed class GatedAcceptor : IAcceptor
{
    private volatile TaskCompletionSource? _gate;
    private int _batches;
    private int _calls;
    private int _scans;
    private int _writeBatches;

    public MemoryAcceptor Inner { get; init; } = new();

    /// <summary>All requests fail before they reach the acceptor.</summary>
    public bool Down { get; set; }

    /// <summary>Only erasures fail, before they reach the acceptor.</summary>
    public bool RefusesErasures { get; set; }

    /// <summary>Scans get an answer. All other requests fail before they reach the acceptor.</summary>
    public bool RefusesWrites { get; set; }

    /// <summary>Only the first page of a scan gets an answer.</summary>
    public bool RefusesLaterPages { get; set; }

    /// <summary>How long a batch takes.</summary>
    public TimeSpan BatchDelay { get; set; }

    /// <summary>How long a scan takes.</summary>
    public TimeSpan ScanDelay { get; set; }

    /// <summary>The greatest number of scans that ran at the same time.</summary>
    public int ScansAtOnce { get; private set; }

    /// <summary>Scans never get an answer.</summary>
    public bool ScansHang { get; set; }

    /// <summary>Requests take effect, but their replies are lost.</summary>
    public bool LosesReplies { get; set; }

    /// <summary>Flips the bit with this number in every reported value; null for none.</summary>
    public int? FlipsBit { get; set; }

    public int Batches => _batches;

    public int WriteBatches => _writeBatches;

    public int Calls => _calls;

    public void Reset() => _batches = _calls = _writeBatches = 0;

    /// <summary>Holds every batch until the returned action is called.</summary>
    public Action Hold()
    {
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _gate = gate;
        return () =>
        {
            _gate = null;
            gate.SetResult();
        };
    }

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _batches);
        Interlocked.Add(ref _calls, batch.Count);
        if (batch[0].Request is not AcceptorRequest.Read)
        {
            Interlocked.Increment(ref _writeBatches);
        }

        if (_gate is { } gate)
        {
            await gate.Task;
        }

        if (BatchDelay > TimeSpan.Zero)
        {
            await Task.Delay(BatchDelay, cancellationToken);
        }

        if (Down || RefusesWrites || (RefusesErasures && batch[0].Request is AcceptorRequest.Erase))
        {
            throw new AcceptorUnavailableException("it is down", mayHaveTakenEffect: false);
        }

        var replies = await Inner.AskAsync(batch, cancellationToken);
        return LosesReplies
            ? throw new AcceptorUnavailableException("the line went dead", mayHaveTakenEffect: true)
            : [.. replies.Select(reply => reply switch
            {
                AcceptorReply.Promised promised => promised with { Value = Flip(promised.Value) },
                AcceptorReply.Report report => report with { Value = Flip(report.Value) },
                _ => reply,
            })];
    }

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        Down
            ? throw new AcceptorUnavailableException("it is down", mayHaveTakenEffect: false)
            : Inner.ConfigureAsync(configuration, cancellationToken);

    private ReadOnlyMemory<byte> Flip(ReadOnlyMemory<byte> value)
    {
        if (FlipsBit is not { } bit || bit / 8 >= value.Length)
        {
            return value;
        }

        var bytes = value.ToArray();
        bytes[bit / 8] ^= (byte)(1 << (bit % 8));
        return bytes;
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        lock (Inner)
        {
            ScansAtOnce = Math.Max(ScansAtOnce, ++_scans);
        }

        try
        {
            await Task.Delay(ScansHang ? Timeout.InfiniteTimeSpan : ScanDelay, cancellationToken);
            if (Down || (RefusesLaterPages && request.After is not null))
            {
                throw new AcceptorUnavailableException("it is down", mayHaveTakenEffect: false);
            }

            var page = await Inner.ScanAsync(request, cancellationToken);
            return page with { Rows = [.. page.Rows.Select(row => row with { Value = Flip(row.Value) })] };
        }
        finally
        {
            lock (Inner)
            {
                _scans--;
            }
        }
    }
}

/// <summary>Three gated acceptors and clients over them.</summary>
internal sealed class Cluster
{
    public Cluster(int slots = 3)
    {
        Acceptors = [.. Enumerable.Range(0, slots).Select(_ => new GatedAcceptor())];
        Configuration = Configuration.Majority(Guid.NewGuid(), 1, Acceptors.Select(_ => Guid.NewGuid()));
    }

    /// <summary>For operations that must succeed. An erasure gives up when one phase has timed out.</summary>
    public static RegisterClientOptions Patient { get; } = new()
    {
        Timeout = TimeSpan.FromMinutes(2),
        Proposer = new() { PhaseTimeout = TimeSpan.FromMinutes(1) },
    };

    public Configuration Configuration { get; }

    public GatedAcceptor[] Acceptors { get; }

    public RegisterClient Client(
        RegisterClientOptions? options = null, ChangeCatalog? catalog = null, TimeProvider? time = null) =>
        new(Configuration, Acceptors, catalog, options, time);

    /// <summary>
    /// A client that never reaches this slot. What it writes is missing there for certain: of a slot that is taken down
    /// and brought back, a late request may still find it up again.
    /// </summary>
    public RegisterClient ClientWithout(int slot) => new(
        Configuration,
        [.. Acceptors.Select((acceptor, i) => i == slot ? new GatedAcceptor { Down = true } : acceptor)],
        options: new RegisterClientOptions { Timeout = Patient.Timeout });

    /// <summary>Waits until so many requests have arrived, because some slots answer after the quorum.</summary>
    public async Task CalledAsync(int calls)
    {
        await Wait.UntilAsync(() => Acceptors.Sum(acceptor => acceptor.Calls) >= calls);
        await Task.Delay(30); // Time for a request too many to arrive.
    }
}
