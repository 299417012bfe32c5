using CasPaxos.Logs;

namespace CasPaxos.Orleans.Journaling;

/// <summary>The writer of a journal, for the storage objects that take turns to use it.</summary>
internal sealed class JournalOwner
{
    /// <summary>Needs no disposal, because nobody asks for its handle.</summary>
    public SemaphoreSlim Turn { get; } = new(1);

    public LogWriter? Writer { get; set; }
}

/// <summary>
/// Gives all storage objects of a shard of jobs in this silo one owner. Orleans can open a new shard twice and drop one
/// copy. If that copy fenced the other, the shard's jobs would not run for as long as the silo lives.
/// </summary>
internal sealed class JournalOwners
{
    private readonly Dictionary<string, WeakReference<JournalOwner>> _shared = [];

    public JournalOwner Of(string journalId)
    {
        if (!journalId.StartsWith(OrleansInternals.Jobs.JournalPrefix, StringComparison.Ordinal))
        {
            return new();
        }

        lock (_shared)
        {
            if (_shared.GetValueOrDefault(journalId)?.TryGetTarget(out var known) == true)
            {
                return known!;
            }

            foreach (var (id, _) in _shared.Where(static pair => !pair.Value.TryGetTarget(out _)))
            {
                _shared.Remove(id);
            }

            var owner = new JournalOwner();
            _shared[journalId] = new(owner);
            return owner;
        }
    }
}
