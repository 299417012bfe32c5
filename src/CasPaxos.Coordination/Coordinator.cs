using System.Runtime.CompilerServices;
using CasPaxos.Changes;
using CasPaxos.Coordination.Sessions;
using CasPaxos.Coordination.Watches;
using CasPaxos.Locks;
using CasPaxos.Registers;

namespace CasPaxos.Coordination;

/// <summary>
/// Watches and locks on registers; <see cref="Recipes"/> adds elections and barriers. Share one coordinator in the
/// whole process, so that one heartbeat renews all its locks. It sends nothing while it is unused. Safe for concurrent
/// use.
/// </summary>
public sealed class Coordinator : IRegisterLock, IAsyncDisposable, IDisposable
{
    private readonly Lock _gate = new();
    private readonly List<Session> _sessions = []; // Only the last one takes new claims.
    private readonly LockContext _locks;
    private readonly SessionRecord _terms;
    private readonly string _sessionPrefix;

    /// <summary>Makes a coordinator.</summary>
    /// <param name="registers">The registers.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public Coordinator(IRegisterClient registers, CoordinationOptions? options = null)
        : this(new WatchHub(new ProcessContext(registers), options ??= new CoordinationOptions()), options)
    {
        if (registers.Find<FencedRegisterClient>() is not null)
        {
            throw new ArgumentException("Use a client without a token. Nobody could end a fenced session.");
        }

        if (options.FindProblems() is [_, ..] problems)
        {
            throw new ArgumentException(string.Join(' ', problems), nameof(options));
        }
    }

    internal Coordinator(WatchHub hub, CoordinationOptions options, string? sessionPrefix = null)
    {
        (Hub, _locks, _sessionPrefix) = (hub, new LockContext(hub), sessionPrefix ?? options.SessionPrefix);
        _terms = SessionRecord.Of(options.Owner, options.SessionDuration);
        Leases = new Leases(_locks, options.SessionDuration, NewSession);
    }

    internal WatchHub Hub { get; }

    internal SessionObserver Observer => _locks.Observer;

    internal Leases Leases { get; }

    /// <summary>
    /// Delivers the current state of a register, and then newer ones. It may skip states, but never the last one. While
    /// no quorum answers, it waits (rule 29).
    /// </summary>
    /// <param name="key">The register.</param>
    /// <param name="after">The position of an earlier event. If nothing has changed since, the watch waits.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <exception cref="WatchLimitException">There are too many watches.</exception>
    /// <exception cref="FormatException">The register is damaged, or has a newer format.</exception>
    public async IAsyncEnumerable<WatchEvent.Changed> WatchAsync(
        RegisterKey key, Position? after = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var reservation = Hub.Admit();
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var state = await Hub.NextAsync(key, after, TimeSpan.MaxValue, cancellationToken);
            after = state!.Position;
            yield return state.ToEvent();
        }
    }

    /// <summary>
    /// Delivers all registers with a prefix, then <see cref="WatchEvent.Synced"/>, and then changes. Each register has
    /// the guarantees of <see cref="WatchAsync"/>. Events of different registers have no order.
    /// </summary>
    /// <param name="prefix">
    /// Empty for all registers. The watch keeps their keys in memory, and skips damaged ones.
    /// </param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <inheritdoc cref="WatchAsync" path="/exception"/>
    public async IAsyncEnumerable<WatchEvent> WatchPrefixAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var valid = prefix is "" ? prefix : new RegisterKey(prefix).Text;
        await foreach (var next in new PrefixWatch(Hub, valid).RunAsync(cancellationToken))
        {
            yield return next;
        }
    }

    /// <inheritdoc/>
    public async Task<LockHandle> AcquireAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        (await TryAcquireAsync(name, Timeout.InfiniteTimeSpan, options, cancellationToken))!;

    /// <inheritdoc/>
    public Task<LockHandle?> TryAcquireAsync(
        string name,
        TimeSpan wait = default,
        LockOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var waiter = new LocalQueue.Waiter(options ?? new LockOptions(), sharesSession: true, Hub.Process.Time);
        return new Acquisition(_locks, name, waiter, NewClaim).RunAsync(wait, cancellationToken);
    }

    /// <summary>
    /// Returns the holders of a lock, and then its waiters. Some of them may have died recently. Further waiters of a
    /// process wait in that process, and are not listed.
    /// </summary>
    internal async Task<IReadOnlyList<LockEntry>> ReadLockAsync(
        string name, CancellationToken cancellationToken = default) =>
        LockQueue.Read(await Hub.Process.ReadAsync(CoordinationKeys.OfLock(name), cancellationToken));

    /// <summary>
    /// Takes a lock away from its holders, for operators. They learn of it with their next heartbeat. Until then, only
    /// fencing tokens keep them apart from the next holder.
    /// </summary>
    /// <returns>The former holders.</returns>
    internal async Task<IReadOnlyList<LockEntry>> ForceReleaseAsync(
        string name, CancellationToken cancellationToken = default)
    {
        var entries = await ReadLockAsync(name, cancellationToken);
        var holders = entries.Where(static entry => entry.GrantedAt is not null).ToList();
        foreach (var (id, session, _, _, _, _) in holders)
        {
            await Leases.UpdateAsync(
                session, record => record with { Withdrawn = [.. record.Withdrawn, id] }, cancellationToken);
        }

        var force = LockQueue.Leave(holders.Select(static holder => holder.Id), isForced: true);
        await Hub.Process.ExecuteOrThrowAsync(CoordinationKeys.OfLock(name), force, cancellationToken);
        return holders;
    }

    /// <summary>Lists the sessions that have not ended.</summary>
    internal IAsyncEnumerable<SessionInfo> ListSessionsAsync(CancellationToken cancellationToken = default) =>
        from one in Observer.ListAsync(CoordinationKeys.Sessions, cancellationToken)
        let record = SessionRecord.TryRead(one.State)
        where record is not null
        let heartbeat = record.SilenceAt(one.State.ETag.Version).Heartbeat
        select new SessionInfo(
            one.Key.Text[CoordinationKeys.Sessions.Length..], record.Owner, record.Duration, heartbeat);

    /// <summary>Does the same as <see cref="ForceReleaseAsync"/> for all locks of a session.</summary>
    /// <returns>False if there is no such session.</returns>
    internal async Task<bool> EndSessionAsync(string id, CancellationToken cancellationToken = default) =>
        await Hub.Process.ExecuteOrThrowAsync(SessionRecord.KeyOf(id), new Change.Delete(null), cancellationToken)
            is (_, null);

    /// <summary>Ends all watches, and frees all locks of this coordinator. Their handles report a loss.</summary>
    public async ValueTask DisposeAsync()
    {
        var closing = CloseLocksAsync();
        Hub.Dispose();
        await closing;
    }

    /// <summary>Does the same as <see cref="DisposeAsync"/>, but does not wait until the locks are free.</summary>
    public void Dispose() => _ = Detached.Start(() => DisposeAsync().AsTask());

    /// <summary>Frees all locks and ends their waiters, for a host that stops. Watches go on.</summary>
    internal Task CloseLocksAsync()
    {
        Session[] open;
        _locks.Close();
        lock (_gate)
        {
            open = [.. _sessions.Where(static session => session.IsAlive)];
        }

        return Task.WhenAll(open.Select(static session => session.CloseAsync()));
    }

    private Claim NewClaim()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_locks.Closed.IsCancellationRequested, this);
            if (_sessions.LastOrDefault()?.TryClaim() is { } claim)
            {
                return claim;
            }

            _sessions.RemoveAll(static session => !session.IsAlive);
            _sessions.Add(NewSession(_terms));
            return _sessions[^1].TryClaim()!;
        }
    }

    private Session NewSession(SessionRecord terms) =>
        new(Hub.Process, $"{_sessionPrefix}{Hub.Process.NewId():N}", terms);
}
