using System.Collections.Concurrent;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Moving;
using Microsoft.Extensions.Logging;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Storage;

/// <summary>Runs copy jobs, and writes their counts to the record of the move.</summary>
internal sealed partial class GrainStateMover(Func<string?, StorageParts> storages, ILogger logger) : IGrainStateMover
{
    private const int JobNameMax = 100;
    private const int FailuresMax = 100;
    private const int StatesAtATime = 32;
    private const string SubscriptionsType = $"{Subscriptions.StateType}, Orleans.Streaming";
    private static readonly TimeSpan ReportEvery = TimeSpan.FromSeconds(2);

    public async Task<GrainStateCopyResult> CopyAsync<TState>(
        string job,
        string stateName,
        IAsyncEnumerable<GrainId> grains,
        string? storageName = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(job);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(job.Length, JobNameMax);
        ArgumentNullException.ThrowIfNull(stateName);
        ArgumentNullException.ThrowIfNull(grains);
        var parts = storages(storageName);
        if (parts.Storage is not MovingGrainStorage moving || !await parts.Gate.HasMovedAsync(cancellationToken))
        {
            throw new InvalidOperationException(
                $"States can be copied only in phase Move, but {parts.Gate.Subject} is in phase {parts.Gate.Phase}.");
        }

        var record = await parts.Gate.UpdateAsync(static record => record, cancellationToken);
        var run = new Run<TState>(parts, moving, stateName, [.. record?.Copies.Keys ?? []]);
        await parts.Gate.ReportAsync(job, run.Counts(finished: false), cancellationToken);
        var copying = run.CopyAsync(grains, cancellationToken);
        while (await Task.WhenAny(copying, Task.Delay(ReportEvery, parts.Gate.Time, CancellationToken.None)) != copying)
        {
            await parts.Gate.ReportAsync(job, run.Counts(finished: false), cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // The last report must succeed.
        }

        var counts = run.Counts(finished: await copying);
        await parts.Gate.UpdateAsync(
            record => MoveRecord.Report(KeyValuePair.Create(job, counts))(
                RefusedStates.Remove(record, run.FindSettled(counts))),
            cancellationToken);
        if (counts is { Copied: 0, Present: 0, Failed: 0 })
        {
            LogNothingFound(job, stateName, counts.Absent);
        }

        return run.Failures.IsEmpty
            ? new GrainStateCopyResult { Copied = counts.Copied, Present = counts.Present, Absent = counts.Absent }
            : throw new AggregateException(
                $"The copy job '{job}' has failed for {counts.Failed} states. Remove the cause, and run it again.",
                run.Failures);
    }

    public Task<GrainStateCopyResult> CopySubscriptionsAsync(
        string job,
        IAsyncEnumerable<string> streams,
        string storageName = "PubSubStore",
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(streams);
        var state = Type.GetType(SubscriptionsType) ?? throw new InvalidOperationException(
            $"There is no type {SubscriptionsType}. Copy on a silo that has the package Microsoft.Orleans.Streaming.");
        var grains = streams.Select(static stream => stream?.Count('/') >= 2
            ? GrainId.Create(Subscriptions.GrainType, stream)
            : throw new ArgumentException($"'{stream}' is not PROVIDER/NAMESPACE/KEY.", nameof(streams)));
        return (Task<GrainStateCopyResult>)typeof(GrainStateMover).GetMethod(nameof(CopyAsync))!
            .MakeGenericMethod(state)
            .Invoke(this, [job, Subscriptions.StateName, grains, storageName, cancellationToken])!;
    }

    [LoggerMessage(4683, LogLevel.Warning,
        "The copy job '{Job}' has found the state '{State}' for none of its {Grains} grains. Check the name and " +
        "ids. Phase Done is refused until the job finds a state, or 'caspaxos move-in confirm-empty' confirms it.")]
    private partial void LogNothingFound(string job, string state, long grains);

    private sealed class Run<TState>(
        StorageParts parts, MovingGrainStorage storage, string stateName, HashSet<string> entriesBefore)
    {
        private readonly ConcurrentQueue<string> _settled = new();
        private long _copied;
        private long _present;
        private long _absent;
        private volatile bool _hasFound;

        public ConcurrentQueue<Exception> Failures { get; } = new();

        /// <summary>Active grains have registers even if the source is the wrong one, so these prove nothing.</summary>
        public CopyCounts Counts(bool finished) => new(
            Interlocked.Read(ref _copied),
            _hasFound ? Interlocked.Read(ref _present) : 0,
            Interlocked.Read(ref _absent) + (_hasFound ? 0 : Interlocked.Read(ref _present)),
            Failures.Count,
            finished,
            parts.Gate.Time.GetUtcNow());

        /// <summary>Returns the refusals from before this run that it has made up for.</summary>
        public IEnumerable<string> FindSettled(CopyCounts counts) =>
            counts.IsComplete && counts.Copied + counts.Present > 0
                ? _settled.Append(RefusedStates.CopiesOf(stateName)).Where(entriesBefore.Contains)
                : _settled;

        /// <returns>False if it has given up.</returns>
        public async Task<bool> CopyAsync(IAsyncEnumerable<GrainId> grains, CancellationToken cancellationToken)
        {
            await Parallel.ForEachAsync(
                grains.TakeWhile(_ => Failures.Count < FailuresMax),
                new ParallelOptions { MaxDegreeOfParallelism = StatesAtATime, CancellationToken = cancellationToken },
                CopyAsync);
            return Failures.Count < FailuresMax;
        }

        private async ValueTask CopyAsync(GrainId grain, CancellationToken cancellationToken)
        {
            try
            {
                // An ordinary read, since a sealed one would cost a commit, and the active grain its round trip.
                var key = GrainStateKey.Of(parts.Options.KeyPrefix, parts.ServiceId, grain, stateName).Register;
                var found = await parts.Registers.ReadAsync(key, parts.Options.TimeLimit, cancellationToken);
                var copied = Registers.Roots.LargeValues.Open(key, found).Exists // Not if only an upload has begun.
                    ? false
                    : await storage.CopyAsync<TState>(stateName, grain, cancellationToken);
                if (copied is true || (copied is false && !_hasFound && await HasRowAsync(grain, cancellationToken)))
                {
                    _hasFound = true;
                }

                Interlocked.Increment(ref copied is null ? ref _absent : ref copied.Value ? ref _copied : ref _present);
                if (RefusedStates.CopyOf(stateName, grain) is var entry && entriesBefore.Contains(entry))
                {
                    _settled.Enqueue(entry);
                }
            }
            catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
            {
                Failures.Enqueue(new OrleansException(
                    $"The state '{stateName}' of grain {grain} was not copied: {failure.Message}", failure));
            }
        }

        /// <summary>The register has replaced this row, so the job does not fail if it cannot be read.</summary>
        private async Task<bool> HasRowAsync(GrainId grain, CancellationToken cancellationToken)
        {
            var read = storage.IsInSourceAsync<TState>(stateName, grain, cancellationToken);
            await ((Task)read).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return read.IsCompletedSuccessfully && await read;
        }
    }
}
