namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>
/// The states that a listing has found to fall due first. Until <see cref="Horizon"/>, sweeps read only these (rule
/// D7). No clock, no I/O. Times are readings of expiry's clock.
/// </summary>
/// <param name="horizon">The earliest time at which a state can be due that the listing has not seen.</param>
/// <param name="bytesMax">The memory for the keys.</param>
internal sealed class ExpiryCandidates(long horizon, long bytesMax)
{
    private const int EntryBytes = 96;

    private readonly SortedSet<(long Due, RegisterKey Key)> _states = [];
    private long _bytes;

    /// <summary>From then on, other states may be due, so all must be listed again.</summary>
    public long Horizon { get; private set; } = horizon;

    /// <summary>When the next sweep may have something to do.</summary>
    public long FirstDue => _states.Count > 0 ? Math.Min(_states.Min.Due, Horizon) : Horizon;

    /// <summary>How many of them could not be read, and so do not count as expiring.</summary>
    public long Unreadable { get; set; }

    public int CountDue(long now) => _states.TakeWhile(one => one.Due <= now).Count();

    /// <summary>Gives them up, so that the next sweep lists all states.</summary>
    public void Void()
    {
        (Horizon, _bytes) = (0, 0);
        _states.Clear();
    }

    public void EndBy(long time) => Horizon = Math.Min(Horizon, time);

    /// <summary>If the memory is full, the latest state gives way, and the horizon comes nearer.</summary>
    public void Add(RegisterKey key, long due)
    {
        _bytes += due < Horizon && _states.Add((due, key)) ? BytesOf(key) : 0;
        while (_bytes > bytesMax)
        {
            EndBy(_states.Max.Due);
            Remove(_states.Max);
        }
    }

    /// <summary>Removes the states that may be due, and returns them in the order of their keys.</summary>
    public List<RegisterKey> TakeDue(long now)
    {
        var due = _states.TakeWhile(one => one.Due <= now).ToList();
        due.ForEach(Remove);
        return [.. due.Select(static one => one.Key).Order()];
    }

    private static int BytesOf(RegisterKey key) => EntryBytes + (sizeof(char) * key.Text.Length);

    private void Remove((long Due, RegisterKey Key) state)
    {
        _states.Remove(state);
        _bytes -= BytesOf(state.Key);
    }
}
