using System.Data.Common;
using System.Net.Sockets;
using CasPaxos.Orleans.Storage;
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
    public async Task<ReadOnlyMemory<byte>[]> ReadAsync()
    {
        if (await FindAsync() is not { } found)
        {
            return [];
        }

        // A field that differs between two reads, such as a new id, is not stored. So nothing of it can be lost.
        var unstored = await FindAsync() is { } again ? StateGraph.FindDifferences(found, again) : new();
        if (found is LogStateWithMetaDataAndETag<TEvent> { State.Log: var log })
        {
            return [.. log.Select(one => Exact(one, records.OfEvent(one), records.ReadEvent<TEvent>, unstored))];
        }

        var kept = ((GrainStateWithMetaDataAndETag<TView>)found).State;
        var origin = records.OfOrigin(kept.GlobalVersion, kept.State);
        return [Exact(kept.State, origin, record => records.ReadOrigin<TView>(record).State, unstored)];
    }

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
        if (notLog is null && (log.State.Log.Count > 0 || log is { RecordExists: false, ETag: null or "" }))
        {
            return log.State.Log.Count > 0 ? log : null;
        }

        var state = new GrainStateWithMetaDataAndETag<TView>();
        var notState = await TryReadAsync(state);
        if (notState is null && state.State.GlobalVersion > 0 && (notLog is null || !await HasEventsAsync()))
        {
            return state;
        }

        return (notLog ?? notState) is null ? null : throw new OrleansException(
            $"The grain's storage has a record '{stateName}' that cannot be taken over. As events: " +
            $"{notLog?.Message ?? "it has none."} As a state: {notState?.Message ?? "it is none."}");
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
            await (storage is MovingGrainStorage moving
                ? moving.PeekAsync(stateName, grain, record)
                : storage.ReadStateAsync(stateName, grain, record));
            return null;
        }
        catch (Exception failure) when (IsOfSerializer(failure))
        {
            return failure;
        }
        catch (Exception failure)
        {
            throw new GrainStateUnavailableException(
                $"The grain's storage may have events to take over, but cannot be read. {failure.Message}");
        }
    }

    /// <summary>Serializers have no common exception, and some storages pass on only the text of one.</summary>
    private static bool IsOfSerializer(Exception failure) =>
        failure.GetBaseException()
            is not (OrleansException or DbException or TimeoutException or IOException or SocketException)
        && $"{failure}" is var text
        && (text.Contains("serializ", StringComparison.OrdinalIgnoreCase)
            || text.Contains(".Json.", StringComparison.Ordinal));

    /// <summary>The old storage may have had a serializer that keeps more.</summary>
    private static ReadOnlyMemory<byte> Exact(
        object stored, ReadOnlyMemory<byte> record, Func<ReadOnlyMemory<byte>, object> read, ObjectFields unstored)
    {
        try
        {
            StateGraph.RequireEqual(stored, read(record), unstored);
            return record;
        }
        catch (Exception loss)
        {
            throw new OrleansException(
                $"What its storage has cannot be taken over without a loss. {loss.Message} Set " +
                $"{nameof(CasPaxosLogConsistencyOptions)}.GrainStorageSerializer to the serializer of that storage.");
        }
    }

    private sealed class Probe
    {
        public object? Log { get; set; }
    }
}
