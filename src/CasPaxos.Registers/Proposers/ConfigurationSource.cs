using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>
/// The newest configuration that a client knows (rule 18). If an acceptor reports a newer one, the client asks for it
/// and connects to its members. Safe for concurrent use.
/// </summary>
internal sealed class ConfigurationSource
{
    /// <summary>See <see cref="Follow"/>.</summary>
    public static readonly TimeSpan FollowInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Func<Configuration, int, IReadOnlyList<IAcceptor?>> _connect;
    private readonly RegisterClientOptions _options;
    private readonly TimeProvider _time;
    private readonly RegisterTelemetry _telemetry;
    private volatile Configuration _current;
    private long _wanted;
    private Task _search = Task.CompletedTask;
    private TaskCompletionSource _changed = new(Surroundings.AsynchronousContinuations);
    private bool _isSearching;

    /// <param name="configuration">The first configuration.</param>
    /// <param name="stripes">The number of stripes.</param>
    /// <param name="connect">
    /// Returns the acceptors of a configuration for a stripe, by slot; null for a number that no slot has.
    /// </param>
    /// <param name="options">The limits of the queues.</param>
    /// <param name="time">The clock.</param>
    public ConfigurationSource(
        Configuration configuration,
        int stripes,
        Func<Configuration, int, IReadOnlyList<IAcceptor?>> connect,
        RegisterClientOptions options,
        TimeProvider time)
    {
        (_current, _connect, _options, _time) = (configuration, connect, options, time);
        _telemetry = RegisterTelemetry.Of(options.HostEnvironment);
        Stripes = [.. Enumerable.Range(0, stripes).Select(
            stripe => new Stripe(configuration, Connect(configuration, stripe), options, time))];
        _telemetry.Configured(configuration.Epoch);
    }

    /// <summary>The newest known configuration.</summary>
    public Configuration Current => _current;

    /// <summary>The queues of the acceptors, by stripe.</summary>
    public IReadOnlyList<Stripe> Stripes { get; }

    /// <summary>Returns the queues of some slots, in their order, as far as they are members now.</summary>
    public IEnumerable<AcceptorQueue> QueuesOf(SlotSet slots) =>
        Stripes[0].Queues.Where(one => slots.Contains(one.Slot));

    /// <summary>Returns true if the reads of any store wait for its disk.</summary>
    public bool IsAnyCold() => Stripes[0].Queues.Any(static one => one.Health is { IsWell: true, Disk.IsCold: true });

    /// <summary>Uses a configuration from now on, if it is newer. Attempts in flight keep theirs (rule 10).</summary>
    public void Use(Configuration configuration)
    {
        configuration = configuration.Whole;
        lock (_gate)
        {
            if (configuration.Epoch > _current.Epoch)
            {
                // The queues first: from the next line on, proposers use the configuration.
                for (var stripe = 0; stripe < Stripes.Count; stripe++)
                {
                    Stripes[stripe].Use(configuration, Connect(configuration, stripe));
                }

                _current = configuration;
                _changed.SetResult();
                _changed = new(Surroundings.AsynchronousContinuations);
                _telemetry.Configured(configuration.Epoch);
            }
        }
    }

    /// <summary>
    /// Looks for a configuration until it is found. All callers share one search. Ends early if the acceptors were
    /// disposed.
    /// </summary>
    /// <param name="epoch">The epoch that an acceptor has reported.</param>
    public Task LearnAsync(long epoch)
    {
        lock (_gate)
        {
            _wanted = Math.Max(_wanted, epoch);
            if (!_isSearching && _current.Epoch < _wanted)
            {
                _isSearching = true;
                _search = Detached.Run(SearchAsync);
            }

            return _current.Epoch < epoch ? _search : Task.CompletedTask;
        }
    }

    /// <summary>
    /// Exchanges configurations with all acceptors: those that are behind adopt the current one, and a newer one is
    /// used from now on.
    /// </summary>
    /// <returns>
    /// The slots that answered, and have the current configuration or a newer one now. And those of them that had
    /// another one before.
    /// </returns>
    public async Task<(SlotSet Answered, SlotSet Differed)> ExchangeAsync(CancellationToken cancellationToken)
    {
        var known = _current;
        var (answered, differed) = (default(SlotSet), default(SlotSet));
        await foreach (var exchange in Surroundings.WhenEach(Stripes[0].Queues.Select(
            queue => ExchangeAsync(queue, known, cancellationToken))))
        {
            if (await exchange is (var slot, var epoch))
            {
                answered = answered.With(slot);
                differed = epoch == known.Epoch ? differed : differed.With(slot);
            }
        }

        return (answered, differed);
    }

    /// <summary>
    /// Asks for a newer configuration at regular times, until the result is disposed. Otherwise a client without
    /// operations could miss so many changes that it knows none of the members.
    /// </summary>
    public IDisposable Follow() => _time.CreateDetachedTimer(
        state => _ = TryExchangeAsync(), state: null, FollowInterval, FollowInterval);

    private async Task<(int Slot, long Epoch)?> ExchangeAsync(
        AcceptorQueue queue, Configuration known, CancellationToken cancellationToken)
    {
        try
        {
            var theirs = await queue.Acceptor.ConfigureAsync(known, cancellationToken);
            if (theirs is not null)
            {
                Use(theirs);
            }

            return (queue.Slot, theirs?.Epoch ?? 0);
        }
        catch (AcceptorUnavailableException)
        {
            return null;
        }
    }

    /// <returns>False if the acceptors were disposed.</returns>
    private async Task<bool> TryExchangeAsync()
    {
        var known = _current;
        try
        {
            await ExchangeAsync(CancellationToken.None);
        }
        catch (ObjectDisposedException) when (known == _current) // Otherwise it may be one that has left.
        {
            return false;
        }
#pragma warning disable CA1031 // Without the search, this client would stay fenced for ever.
        catch (Exception)
#pragma warning restore CA1031
        {
            // The next configuration may be better, for example after a wrong address was corrected.
        }

        return true;
    }

    private async Task SearchAsync()
    {
        var pause = _options.ReprobeBase;
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (_current.Epoch >= _wanted)
                {
                    _isSearching = false; // Under the lock. Otherwise an epoch that is reported now would not be found.
                    return;
                }

                changed = _changed.Task;
            }

            // One newer answer is enough. A member that hangs must not delay the search for the next epoch.
            var exchange = TryExchangeAsync();
            if (await Task.WhenAny(changed, exchange) == exchange && !await exchange)
            {
                return; // Nobody needs the result.
            }

            if (!changed.IsCompleted)
            {
                await Task.WhenAny(changed, Task.Delay(pause, _time));
                pause = pause * 2 < _options.Timeout ? pause * 2 : _options.Timeout;
            }
        }
    }

    private IReadOnlyList<IAcceptor?> Connect(Configuration configuration, int stripe) =>
        [.. _connect(configuration, stripe).Select(
            acceptor => acceptor is null ? null : new IntroducingAcceptor(acceptor, () => _current))];
}
