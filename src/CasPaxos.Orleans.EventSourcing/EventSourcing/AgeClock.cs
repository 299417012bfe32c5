namespace CasPaxos.Orleans.EventSourcing;

/// <summary>The time by which the journals of a silo count the age of their events.</summary>
/// <param name="own">The clock of this silo.</param>
/// <param name="askOthers">Reads the clocks of a few other silos.</param>
internal sealed class AgeClock(TimeProvider own, Func<Task<DateTimeOffset?[]>> askOthers)
{
    /// <summary>All grains share the answers for so long. An old answer can only keep an event longer.</summary>
    private static readonly TimeSpan Reuse = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private Task<DateTimeOffset?[]>? _answers;
    private long _askedAt;

    /// <returns>Null if no other silo has answered.</returns>
    public async Task<DateTimeOffset?> ReadAsync() => TrimRules.FindNow(own.GetUtcNow(), await AskAsync());

    private Task<DateTimeOffset?[]> AskAsync()
    {
        lock (_gate)
        {
            if (_answers is null || own.GetElapsedTime(_askedAt) >= Reuse)
            {
                (_answers, _askedAt) = (askOthers(), own.GetTimestamp());
            }

            return _answers;
        }
    }
}
