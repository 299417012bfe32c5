using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests.Expiring;

/// <summary>
/// Knows the true time of each use and each deletion. A state is known by its creation id, because its key may be used
/// again. Times are ticks, and leave out the outages of all silos.
/// </summary>
internal sealed class ExpiryJudge(EventQueue events)
{
    private readonly Dictionary<Guid, long> _used = [];
    private readonly Dictionary<Guid, (RegisterKey Key, long At, TimeSpan Age)> _deleted = [];
    private long _stoodFor;
    private long? _standsSince;

    public string? Violation { get; private set; }

    public long Now => (_standsSince ?? events.Now) - _stoodFor;

    public int Deleted => _deleted.Count;

    /// <summary>The true time since which expiry must rest; null if it need not.</summary>
    public long? RestsSince { get; set; }

    public void Fail(string what) => Violation ??= $"at {TimeSpan.FromTicks(events.Now).TotalSeconds:F3} s: {what}";

    public void BeginOutage() => _standsSince = events.Now;

    public void EndOutage() => (_stoodFor, _standsSince) = (_stoodFor + events.Now - _standsSince!.Value, null);

    /// <summary>A call that began at a time has succeeded. The state may have been deleted since.</summary>
    public void Use(string? etag, long began)
    {
        if (ETag.TryParse(etag, out var parsed) && !parsed.IsAbsent)
        {
            _used[parsed.CreationId] = Math.Max(_used.GetValueOrDefault(parsed.CreationId), began);
            Check(parsed.CreationId);
        }
    }

    /// <summary>An activation has held a state at a time. It cannot save one that has expired before.</summary>
    public void Hold(string? etag, long at) =>
        Use(ETag.TryParse(etag, out var parsed) && _deleted.ContainsKey(parsed.CreationId) ? null : etag, at);

    /// <summary>A silo whose setting has an age has deleted a state.</summary>
    public void Delete(RegisterKey key, ETag etag, TimeSpan age)
    {
        _deleted[etag.CreationId] = (key, Now, age);
        Check(etag.CreationId);
    }

    private void Check(Guid creation)
    {
        if (_deleted.TryGetValue(creation, out var gone)
            && TimeSpan.FromTicks(gone.At - _used.GetValueOrDefault(creation)) is var unused && unused < gone.Age)
        {
            Fail($"{gone.Key} was deleted {unused.TotalSeconds:F2} s after a use, and its age is {gone.Age}");
        }
    }
}
