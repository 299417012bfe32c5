using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Databases;

/// <summary>
/// Tests whether one slot's database can write. It does so on request, at most once a second. All callers within that
/// second share the result.
/// </summary>
internal sealed class WriteProbe(TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>Longer than the time between two health checks.</summary>
    private static readonly TimeSpan FullDiskMemory = TimeSpan.FromMinutes(1);

    /// <summary>Rights change rarely, and their test costs more.</summary>
    private static readonly TimeSpan RightsInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private Task<string?>? _latest;
    private long _began;
    private long? _hadRightsAt;
    private (string Message, long At)? _fullDisk;

    /// <summary>
    /// Says that a write has lately found no room; null if none has. The test cannot show that, because its small write
    /// fits into pages that the server already has.
    /// </summary>
    public string? Warning
    {
        get
        {
            lock (_gate)
            {
                return _fullDisk is var (message, at) && time.GetElapsedTime(at) < FullDiskMemory
                    ? $"A write has found no room in the last minute. Free or enlarge the database's disk. {message}"
                    : null;
            }
        }
    }

    public void NoteFullDisk(AcceptorUnavailableException failure)
    {
        lock (_gate)
        {
            _fullDisk = (failure.Message, time.GetTimestamp());
        }
    }

    /// <summary>Returns the latest result, or tests again if it is too old.</summary>
    /// <param name="write">One small durable write.</param>
    /// <param name="checkRights">Fails if writes of registers lack a right that the small write does not need.</param>
    /// <returns>Null if the database can write; otherwise why it cannot.</returns>
    public Task<string?> AskAsync(Func<Task> write, Func<Task>? checkRights = null)
    {
        lock (_gate)
        {
            if (_latest is null || (_latest.IsCompleted && time.GetElapsedTime(_began) >= Interval))
            {
                _began = time.GetTimestamp();
                _latest = Detached.Run(() => TryAsync(write, checkRights));
            }

            return _latest;
        }
    }

    private async Task<string?> TryAsync(Func<Task> write, Func<Task>? checkRights)
    {
        try
        {
            await write();
            if (checkRights is not null && (_hadRightsAt is not { } at || time.GetElapsedTime(at) >= RightsInterval))
            {
                await checkRights();
                _hadRightsAt = time.GetTimestamp();
            }

            return null;
        }
        catch (AcceptorUnavailableException failure)
        {
            return $"{failure.Message} The database answers reads, but it cannot write.";
        }
    }
}
