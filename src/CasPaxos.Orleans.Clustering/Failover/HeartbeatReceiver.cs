using System.IO.Pipelines;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Connections;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Receives the heartbeats of other silos, and answers their probes. Both come to the silo's port, so that no
/// firewall needs to know of them. A heartbeat connection needs a token, which a silo gets through Orleans' guarded
/// connection.
/// </summary>
internal sealed class HeartbeatReceiver(ILocalSiloDetails self) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Every client of the port sends first. One that does not is left to the handshake and its log.</summary>
    private static readonly TimeSpan GreetingMax = TimeSpan.FromSeconds(2);

    /// <summary>A silo may open its heartbeat connection before this one has heard that it is joining.</summary>
    private static readonly TimeSpan UnknownMax = TimeSpan.FromMinutes(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<SiloAddress, Line> _lines = [];
    private readonly CancellationTokenSource _end = new();

    /// <summary>The connection of a silo has ended as it does with its process.</summary>
    public event Action<SiloAddress>? Closed;

    /// <summary>Cancelled after this silo has declared itself dead, and before Orleans closes its port.</summary>
    public CancellationToken Ended => _end.Token;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(HeartbeatReceiver),
        ServiceLifecycleStage.RuntimeInitialize,
        static _ => Task.CompletedTask,
        _ => _end.CancelAsync());

    public void Dispose() => _end.Cancel();

    /// <summary>Returns the token for the heartbeat connection of a silo.</summary>
    public Guid Expect(SiloAddress silo)
    {
        lock (_gate)
        {
            _lines.TryAdd(silo, new Line(new Guid(RandomNumberGenerator.GetBytes(16)), Prober.Now));
            return _lines[silo].Token;
        }
    }

    /// <summary>True if the heartbeats of a silo arrive.</summary>
    public bool Hears(SiloAddress silo) => Check(silo, static line => line.IsHeard);

    /// <summary>True if the heartbeats of a silo have arrived before, and have ceased.</summary>
    public bool Misses(SiloAddress silo) => Check(silo, static line => line is { HeardAt: not null, IsHeard: false });

    public bool HasClosed(SiloAddress silo) => Check(silo, static line => line.HasClosed);

    /// <summary>True if a silo has had a heartbeat connection to this one, and has not closed it.</summary>
    public bool DeniesCrash(SiloAddress silo) =>
        Check(silo, static line => line is { HeardAt: not null, HasClosed: false });

    /// <summary>True if refusals prove the end of a silo. In development, no firewall is in the way.</summary>
    public bool ShowsCrash(SiloAddress silo, ProbeSettings settings) =>
        settings.EvictsOnRefusal && (HasClosed(silo) || (settings.IsDevelopment && !DeniesCrash(silo)));

    /// <summary>The silo has answered since, so a proxy has closed its heartbeat connection.</summary>
    public void ForgetClose(SiloAddress silo) => Change(silo, static line => line.HasClosed = false);

    /// <summary>Returns the members whose heartbeats have ceased, and forgets the silos that are gone.</summary>
    public List<SiloAddress> FindOverdue(ClusterMembershipSnapshot members)
    {
        List<SiloAddress> overdue = [];
        lock (_gate)
        {
            foreach (var (silo, line) in _lines)
            {
                var status = members.GetSiloStatus(silo);
                if (status == SiloStatus.Dead || (status == SiloStatus.None && Prober.Now - line.Since > UnknownMax))
                {
                    line.Input?.CancelPendingRead();
                    _lines.Remove(silo);
                }
                else if (status != SiloStatus.None && line is { HeardAt: not null, IsHeard: false })
                {
                    overdue.Add(silo);
                }
            }
        }

        return overdue;
    }

    /// <summary>Serves a connection that begins with a <see cref="Greeting"/>, and passes any other on.</summary>
    public async Task AcceptAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        bool isOurs;
        using (var limit = new CancellationTokenSource(GreetingMax))
        {
            isOurs = await PeekAsync(connection.Transport.Input, limit.Token);
        }

        if (isOurs)
        {
            await ServeAsync(connection.Transport).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        else
        {
            await next(connection);
        }
    }

    private static async Task<bool> PeekAsync(PipeReader input, CancellationToken limit)
    {
        try
        {
            var read = await input.ReadAtLeastAsync(Greeting.Mark.Length, limit);
            var isOurs = Greeting.Begins(read.Buffer);
            input.AdvanceTo(read.Buffer.Start);
            if (read.IsCanceled)
            {
                input.CancelPendingRead(); // Orleans closes the connection, and the next reader must learn this too.
            }

            return isOurs;
        }
        catch (Exception failure) when (failure is OperationCanceledException or IOException)
        {
            return false;
        }
    }

    private async Task ServeAsync(IDuplexPipe transport)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Ended);
        limit.CancelAfter(GreetingMax);
        var read = await transport.Input.ReadAtLeastAsync(Greeting.Bytes, limit.Token);
        var greeting = Greeting.Read(read.Buffer);
        transport.Input.AdvanceTo(read.Buffer.End);
        if (greeting == Greeting.ProbeFor(self.SiloAddress))
        {
            // Orleans resets the connection, and Windows would then discard the answer. So the other side closes first.
            await transport.Output.WriteAsync(Greeting.Answer.ToArray(), limit.Token);
            await transport.Input.ReadAsync(limit.Token);
        }
        else if (greeting is { Kind: not GreetingKind.Probe } known && Open(known.Token, transport.Input) is { } silo)
        {
            var hasClosed = false;
            try
            {
                hasClosed = await ListenAsync(silo, transport.Input);
            }
            catch (ConnectionResetException)
            {
                hasClosed = known.Kind == GreetingKind.AbruptHeartbeats;
            }
            finally
            {
                Close(silo, transport.Input, hasClosed);
            }
        }
    }

    /// <summary>Returns true if the other side has closed the connection in order.</summary>
    private async Task<bool> ListenAsync(SiloAddress silo, PipeReader input)
    {
        while (true)
        {
            var read = await input.ReadAsync(Ended);
            input.AdvanceTo(read.Buffer.End);
            if (read.IsCanceled || read.IsCompleted)
            {
                return !read.IsCanceled;
            }

            Change(silo, static line => line.HeardAt = Prober.Now);
        }
    }

    private SiloAddress? Open(Guid token, PipeReader input)
    {
        lock (_gate)
        {
            var (silo, line) = _lines.FirstOrDefault(one => one.Value.Token == token);
            if (line is not null)
            {
                line.Input?.CancelPendingRead();
                (line.Input, line.HeardAt, line.HasClosed) = (input, Prober.Now, false);
            }

            return silo;
        }
    }

    private void Close(SiloAddress silo, PipeReader input, bool hasClosed)
    {
        lock (_gate)
        {
            // The end of a connection that has been replaced says nothing.
            if (_lines.GetValueOrDefault(silo) is not { } line || line.Input != input)
            {
                return;
            }

            (line.Input, line.HasClosed) = (null, hasClosed);
        }

        if (hasClosed)
        {
            Closed?.Invoke(silo);
        }
    }

    private bool Check(SiloAddress silo, Func<Line, bool> holds)
    {
        lock (_gate)
        {
            return _lines.TryGetValue(silo, out var line) && holds(line);
        }
    }

    private void Change(SiloAddress silo, Action<Line> change)
    {
        lock (_gate)
        {
            if (_lines.TryGetValue(silo, out var line))
            {
                change(line);
            }
        }
    }

    private sealed record Line(Guid Token, TimeSpan Since)
    {
        /// <summary>Null while no connection is open.</summary>
        public PipeReader? Input { get; set; }

        public TimeSpan? HeardAt { get; set; }

        public bool HasClosed { get; set; }

        public bool IsHeard => Input is not null && Prober.Now - HeardAt <= Suspicion.HeartbeatAgeMax;
    }
}
