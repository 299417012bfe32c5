using System.Collections.Concurrent;
using CasPaxos.Partitions;

namespace CasPaxos.Registers.Slots;

/// <summary>
/// What the slots of a cluster know about each other's servers: which server each slot is on, if that is known, and how
/// to ask a slot whether another one was restored to an earlier state. All slots share one instance, so that a slot
/// which returns late is checked too.
/// </summary>
internal sealed class SlotServers(bool sharingAllowed, Remedies? remedies = null)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<int, string> _servers = [];
    private readonly ConcurrentDictionary<Guid, ISlotWitness> _witnesses = new();
    private readonly ConcurrentDictionary<int, Func<CancellationToken, Task<string?>>> _movable = new();
    private Configuration? _configuration;

    public bool IsSharingAllowed => sharingAllowed;

    /// <summary>The slots that remember the marks of others.</summary>
    public IReadOnlyDictionary<Guid, ISlotWitness> Witnesses => _witnesses;

    /// <summary>The newest configuration that was opened; null if there is none.</summary>
    public Configuration? Configuration => Volatile.Read(ref _configuration);

    /// <summary>
    /// Returns those who remember the marks of a store: the others of its team, and one member of the next team. That
    /// one notices if the whole team is put back (rule P12).
    /// </summary>
    public Dictionary<Guid, ISlotWitness> FindWitnesses(Guid own)
    {
        var others = _witnesses.Where(other => other.Key != own).OrderBy(static other => other.Key);
        if (Configuration is not { Map: not null } known || known.FindSlot(own) is not { } slot)
        {
            return others.ToDictionary();
        }

        var team = known.TeamOf(slot);
        var next = known.Teams[(known.Teams.IndexOf(team) + 1) % known.Teams.Length].All.ToList();
        var slots = team.All.With(next[team.All.ToList().IndexOf(slot) % next.Count]);
        return others.Where(other => slots.Contains(known.Incarnations.IndexOf(other.Key))).ToDictionary();
    }

    /// <summary>Returns true if two stores are members of different teams.</summary>
    public bool AreInDifferentTeams(Guid one, Guid other) => Configuration is { Map: not null } known
        && known.FindSlot(one) is { } own && known.FindSlot(other) is { } slot
        && !known.TeamOf(own).All.Contains(slot);

    /// <summary>Forgets the slots that are no members any more.</summary>
    public void Use(Configuration configuration)
    {
        lock (_gate)
        {
            _configuration = configuration;
            foreach (var slot in _servers.Keys.Where(slot => !configuration.All.Contains(slot)))
            {
                _servers.Remove(slot);
                _movable.TryRemove(slot, out _);
            }
        }

        foreach (var incarnation in _witnesses.Keys.Where(known => configuration.FindSlot(known) is null))
        {
            _witnesses.TryRemove(incarnation, out _);
        }
    }

    /// <summary>Records the server of a slot.</summary>
    /// <returns>
    /// An error message if another slot is already on this server and sharing is not allowed; otherwise null.
    /// </returns>
    public string? FindTwin(int slot, string? server)
    {
        if (server is null)
        {
            return null;
        }

        lock (_gate)
        {
            if (FindTwin(_configuration, slot, server) is { } twin)
            {
                return twin;
            }

            _servers[slot] = server;
            return null;
        }
    }

    /// <summary>Returns an error message if a new slot would be on the server of another one; otherwise null.</summary>
    /// <param name="planned">The configuration with the new slot.</param>
    /// <param name="slot">The new slot.</param>
    /// <param name="server">Its server.</param>
    public string? FindTwin(Configuration? planned, int slot, string? server)
    {
        lock (_gate)
        {
            foreach (var (other, its) in _servers)
            {
                if (other != slot && its == server && !sharingAllowed && DecideTogether(planned, slot, other))
                {
                    return $"replica {other} is on the same server ({server}), so one failure would stop both. Give " +
                        "each replica a server of its own. For development, " +
                        $"{(remedies ?? Remedies.InCode).AllowSharedServer}.";
                }
            }

            return null;
        }
    }

    /// <summary>Records that a slot can move to another server and keep its address, as a pod does.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="locateAsync">Returns its present server; null if it does not answer.</param>
    public void AddMovable(int slot, Func<CancellationToken, Task<string?>> locateAsync) =>
        _movable[slot] = locateAsync;

    /// <summary>If a slot would be refused because of others on its server, asks them where they are now.</summary>
    public async Task RefreshTwinsAsync(
        Configuration? planned, int slot, string? server, CancellationToken cancellationToken)
    {
        if (FindTwin(planned, slot, server) is null)
        {
            return;
        }

        foreach (var (other, locateAsync) in _movable)
        {
            if (other != slot && WasSeenOn(other, server) && await locateAsync(cancellationToken) is { } present)
            {
                lock (_gate)
                {
                    _servers[other] = present;
                }
            }
        }
    }

    /// <summary>Records the witness of a slot.</summary>
    /// <param name="incarnation">The incarnation of the slot.</param>
    /// <param name="witness">The witness to ask.</param>
    public void Add(Guid incarnation, ISlotWitness witness) => _witnesses[incarnation] = witness;

    private bool WasSeenOn(int slot, string? server)
    {
        lock (_gate)
        {
            return _servers.TryGetValue(slot, out var seen) && seen == server;
        }
    }

    /// <summary>
    /// False for two slots of which one replaces the other. A store that was lost may be replaced on its own server.
    /// </summary>
    private static bool DecideTogether(Configuration? configuration, int slot, int other) =>
        configuration is null || configuration.TeamOf(slot).Halves.Any(
            half => half.Slots.Contains(slot) && half.Slots.Contains(other));
}
