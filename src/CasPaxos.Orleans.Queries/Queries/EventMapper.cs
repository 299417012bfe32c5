using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Orleans.Following;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Following;

namespace CasPaxos.Orleans.Queries;

/// <summary>Carries out the steps of an <see cref="EventCursor"/> for one changed log.</summary>
internal sealed class EventMapper
{
    private readonly List<EventSource> _sources;
    private readonly RegisterKey _key;
    private readonly LogRoot _root;
    private readonly GrainId _grain;
    private readonly long _build;
    private EventCursor _cursor;

    public EventMapper(List<EventSource> sources, KeyChange change, long build)
    {
        var (etag, payload) = change.Current!.Value;
        (_sources, _key, _root, _build) = (sources, change.Key, LogRootFormat.Decode(payload), build);
        _cursor = EventCursor.Begin(change.Before, _root, etag, build);
        _grain = GrainLogNames.TryParseEvents(_root.Name, out var name)
            ? name.Grain
            : throw new KeyFailedException("The log does not have the name of a grain.");
    }

    public bool DeletesFirst => _cursor.DeletesFirst;

    /// <param name="rows">Gets the rows.</param>
    /// <param name="tryAsync">Runs the step of one event. If it returns false, the events stop there.</param>
    /// <param name="stop">Stops waiting.</param>
    public async Task<LedgerEntry> RunAsync(
        RowWriter rows, Func<Func<Task>, Task<bool>> tryAsync, CancellationToken stop)
    {
        var log = _sources[0].Provider.Logs.GetLog(_root.Name);
        await using var entries = log.ReadAsync(new LogState(_root), _cursor.FindStart(_root, _build), stop)
            .GetAsyncEnumerator(stop);
        while (await FollowedStates.ReadPartsAsync(_sources[0].Registers, _key, entries.MoveNextAsync().AsTask(), stop))
        {
            var entry = entries.Current;
            var (step, next) = _cursor.Take(entry, _build);
            if (step == EventStep.Clear)
            {
                await rows.DeleteAsync([_key], stop);
            }

            if (step != EventStep.Map
                || await tryAsync(() => rows.AddAsync(_key, Map(entry, next.Reached.Number), entry.Data.Length, stop)))
            {
                _cursor = next;
            }
        }

        return _cursor.Reached with { Failure = _cursor.FindGap(_root, _build) };
    }

    private IEnumerable<object> Map(LogEntry entry, int number)
    {
        var raised = _sources[0].Decode(entry.Data);
        return _sources.SelectMany(source => source.Map(_grain, number, raised));
    }
}
