using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Storage;

/// <summary>Copies the closed segments of a root to their parts (rule 37). Only one caller uses it at a time.</summary>
internal sealed class SegmentCopier(LogContext context, string name, RegisterKey key)
{
    private readonly Dictionary<PartId, Task> _copies = [];

    public bool IsCopied(PartId part) => _copies.GetValueOrDefault(part)?.IsCompletedSuccessfully == true;

    /// <summary>Starts the copies that this process has not made yet.</summary>
    /// <param name="chosen">A root that is known to be applied. Another one might lose, and leave wrong parts.</param>
    public void Start(LogRoot chosen)
    {
        foreach (var (part, copy) in _copies)
        {
            if (copy.IsFaulted || !chosen.Closed.Any(segment => chosen.PartOf(segment) == part))
            {
                _copies.Remove(part);
            }
        }

        foreach (var segment in chosen.Closed.Where(segment => !_copies.ContainsKey(chosen.PartOf(segment))))
        {
            var part = chosen.PartOf(segment);
            _copies[part] =
                context.Start(name, stop => context.RetryAsync(name, () => CopyAsync(part, segment, stop), stop));
        }
    }

    /// <summary>Waits until one of the root's closed segments is copied.</summary>
    public Task WaitAsync(LogRoot chosen, Segment segment, CancellationToken cancellationToken)
    {
        Start(chosen);
        return _copies[chosen.PartOf(segment)].WaitAsync(cancellationToken);
    }

    private async Task<bool> CopyAsync(PartId part, Segment segment, CancellationToken stop)
    {
        await context.Parts.CreateAsync(key, part, SegmentFormat.Encode(segment), stop);
        return true;
    }
}
