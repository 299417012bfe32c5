using System.Data.Common;
using System.Net.Sockets;
using Orleans.EventSourcing.LogStorage;
using Orleans.EventSourcing.StateStorage;
using Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// What Orleans' LogStorage or StateStorage provider has stored for a grain. Both use the same record, and it does not
/// say which of them wrote it. Read as the wrong kind, it fails or looks empty, depending on the serializer.
/// </summary>
internal sealed class BuiltInLog<TView, TEvent>(
    IGrainStorage storage, string stateName, GrainId grain, EventRecords records)
    where TView : class, new()
    where TEvent : class
{
    /// <summary>Returns the record as entries of a log; none if there is no record.</summary>
    /// <exception cref="GrainStateUnavailableException">The storage does not answer.</exception>
    public async Task<ReadOnlyMemory<byte>[]> ReadAsync() => await FindAsync() switch
    {
        LogStateWithMetaDataAndETag<TEvent> found => [.. found.State.Log.Select(records.OfEvent)],
        GrainStateWithMetaDataAndETag<TView> { State: var found } =>
            [records.OfOrigin(found.GlobalVersion, found.State)],
        _ => [],
    };

    public async Task ClearAsync() => await (await FindAsync() switch
    {
        LogStateWithMetaDataAndETag<TEvent> found => storage.ClearStateAsync(stateName, grain, found),
        GrainStateWithMetaDataAndETag<TView> found => storage.ClearStateAsync(stateName, grain, found),
        _ => Task.CompletedTask,
    });

    private async Task<object?> FindAsync()
    {
        var log = new LogStateWithMetaDataAndETag<TEvent>();
        var notLog = await TryReadAsync(log);
        if (notLog is null && (log.State.Log.Count > 0 || (!log.RecordExists && log.State.WriteVector is "")))
        {
            return log.State.Log.Count > 0 ? log : null;
        }

        var state = new GrainStateWithMetaDataAndETag<TView>();
        var notState = await TryReadAsync(state);
        if (notState is null && state.State.GlobalVersion > 0 && (notLog is null || !await HasEventsAsync()))
        {
            return state;
        }

        return notLog is null ? null : throw new OrleansException(
            $"The grain's storage has a record '{stateName}' that cannot be taken over. As events: " +
            $"{notLog.Message} As a state: {notState?.Message ?? "it is none."}");
    }

    /// <summary>With a lenient serializer, a log with an unreadable event also reads as an empty state.</summary>
    private async Task<bool> HasEventsAsync()
    {
        var probe = new GrainState<Probe>(new());
        return await TryReadAsync(probe) is null && probe.State?.Log is not null;
    }

    /// <returns>Why the record is not of this type; null if it was read.</returns>
    private async Task<Exception?> TryReadAsync<T>(IGrainState<T> record)
    {
        try
        {
            await storage.ReadStateAsync(stateName, grain, record);
            return null;
        }
        catch (Exception failure) when (failure.GetBaseException()
            is OrleansException or DbException or TimeoutException or IOException or SocketException)
        {
            throw new GrainStateUnavailableException(
                $"The grain's storage may have events to take over, but cannot be read. {failure.Message}");
        }
        catch (Exception failure)
        {
            return failure;
        }
    }

    private sealed class Probe
    {
        public object? Log { get; set; }
    }
}
