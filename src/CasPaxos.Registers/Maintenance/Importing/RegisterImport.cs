using CasPaxos.Changes;
using CasPaxos.Records;

namespace CasPaxos.Registers.Maintenance;

/// <summary>What a file has for one register.</summary>
/// <param name="Key">The register.</param>
/// <param name="Value">Null if the file has only a fence. An import deletes nothing.</param>
/// <param name="Fence">Null for none.</param>
/// <param name="HasGap">True for a log whose parts are not all in the file.</param>
internal readonly record struct ImportedRegister(
    RegisterKey Key, ReadOnlyMemory<byte>? Value, FencingToken? Fence = null, bool HasGap = false)
{
    public Lifetime? Lifetime { get; init; }

    /// <summary>The clock of the file's header.</summary>
    public ClockReading? Clock { get; init; }

    /// <summary>What the register had left when the file was made. No stamp is imported (rule E9).</summary>
    public TimeSpan? TimeToLive =>
        Lifetime is null ? null : TimeSpans.Max(LifetimeRules.FindLeft(Lifetime, Clock), TimeSpan.FromSeconds(1));

    /// <summary>True if a register has the deadline of the file, or one that an import of the file has made.</summary>
    public bool HasDeadline(Lifetime? present) =>
        present == Lifetime || (present is not null && present.Seconds == TimeToLive?.TotalSeconds);
}

/// <summary>
/// Gives a register the value of a file, in one conditional change. So its users never find it absent in between, and a
/// request that arrives late changes nothing. A log gets a new id with that change (rule 41).
/// </summary>
/// <param name="registers">The cluster.</param>
/// <param name="options">What to import.</param>
/// <param name="isOwn">True if the file is from this cluster.</param>
/// <param name="logs">Null if nobody knows the format of logs. They are then never overwritten.</param>
/// <param name="newId">Returns a random id.</param>
internal sealed class RegisterImport(
    IRegisterClient registers, ImportOptions options, bool isOwn, ILogSurvey? logs, Func<Guid> newId)
{
    /// <summary>A register in use may change between a read and a write, so one lost race says little.</summary>
    private const int TriesMax = 32;

    /// <summary>Why a register was not replaced, according to <see cref="ISiloWrites.FindObstacle"/>.</summary>
    public string? Obstacle { get; private set; }

    /// <summary>A repeated import must recognise its own logs, whose ids differ from those in the file.</summary>
    public static bool IsSame(ReadOnlyMemory<byte> present, ReadOnlyMemory<byte> value, ILogSurvey? logs) =>
        PackedState.AreSame(RootImport.Unmarked(present).Span, RootImport.Unmarked(value).Span)
        || (Renew(present, Guid.Empty, logs) is { } one && Renew(value, Guid.Empty, logs) is { } other
            && one.Span.SequenceEqual(other.Span));

    /// <returns>The result, and the version of the register before and after it.</returns>
    public async Task<(ImportResult Result, long Before, long After)> WriteAsync(
        ImportedRegister wanted, CancellationToken cancellationToken)
    {
        var (key, value, fence, _) = wanted;

        // A cluster keeps its fences, even those of deleted registers. So if it lacks one, somebody has removed it.
        var mayBeRemoved = fence is not null && !options.Overwrite && !options.IsRestore;
        if (!options.DryRun && !(mayBeRemoved && isOwn) && value is { } first
            && await TryAsync(new Change.Create(ForCreation(first))) is { ETag.Version: var created })
        {
            return (ImportResult.Created, created - 1, created);
        }

        // The queue of a stream changes all the time. Readers and sweeps change the register of an expiring state too.
        var insists = options.Overwrite || (value is { } root && (RootImport.IsLog(root) || RootImport.IsMarked(root)));
        for (var tries = insists ? TriesMax : 1; ; tries--)
        {
            var found = (await TryAsync(new Change.Read()))!;
            var (version, isRemoved) =
                (found.Position?.Version ?? 0, mayBeRemoved && found.Fence is null && (isOwn || found.Current.Exists));
            fence = isRemoved || found.Fence?.Admits(fence) == false ? found.Fence : fence; // It is never lowered.
            var (result, change) = Plan(found, wanted, raisesFence: fence != found.Fence);
            result = result == ImportResult.Unchanged && isRemoved ? ImportResult.Conflict : result;
            if (change is null || options.DryRun)
            {
                return (result, version, version);
            }

            var mustWait = result == ImportResult.Overwritten && options.MayReplace is { } mayReplace
                && !await mayReplace(key, found.Current, cancellationToken);
            if (!mustWait && await TryAsync(change) is not null)
            {
                return (result, version, version + 1);
            }

            if (tries == 1)
            {
                return (ImportResult.Conflict, version, version); // Somebody is using the register right now.
            }
        }

        async Task<Outcome.Applied?> TryAsync(Change next)
        {
            var operation = RegisterClient.NewOperation(next) with { Token = fence, KeepsPacked = true };
            operation = operation with { TimeToLive = wanted.TimeToLive };
            var outcome = await registers.ExecuteAsync(key, operation, timeout: null, cancellationToken);
            return outcome is Outcome.Applied or Outcome.Refused
                ? outcome as Outcome.Applied
                : throw registers.ToException(key, outcome);
        }
    }

    private (ImportResult Result, Change? Change) Plan(Outcome.Applied found, ImportedRegister wanted, bool raisesFence)
    {
        var current = found.Current;
        var content = current.Exists ? RootImport.ContentOf(current.Payload) : null;
        if (wanted.Value is not { } value
            || (content is { } present && IsSame(present, value, logs) && wanted.HasDeadline(found.Lifetime)))
        {
            var restart = wanted.Value is null ? null : RootImport.FindRestart(current);
            return raisesFence ? (ImportResult.Fenced, restart ?? new Change.Fence())
                : (ImportResult.Unchanged, restart);
        }

        if (!current.Exists)
        {
            return (ImportResult.Created, new Change.Create(ForCreation(value)));
        }

        // If the file's log has a gap, the one in the cluster may be whole.
        var isEmpty = content is null || options.IsPlaceholder(wanted.Key, current);
        var mayReplace = isEmpty || (options.Overwrite && !wanted.HasGap);
        if (mayReplace && !options.AcceptLoss && options.Silos?.FindObstacle(wanted.Key, current) is { } obstacle)
        {
            Obstacle = obstacle;
            return (ImportResult.Conflict, null);
        }

        var replacement = RootImport.IsLog(value) ? Renew(value, newId()) : value;
        return mayReplace && replacement is { } next
            ? (isEmpty ? ImportResult.Created : ImportResult.Overwritten,
                new Change.CompareAndSwap(current.ETag, next))
            : (ImportResult.Conflict, null);
    }

    /// <summary>Outside of a restore, somebody may still hold a position in a log that was deleted.</summary>
    private ReadOnlyMemory<byte> ForCreation(ReadOnlyMemory<byte> value) =>
        options.IsRestore ? value : Renew(value, newId()) ?? value;

    private ReadOnlyMemory<byte>? Renew(ReadOnlyMemory<byte> value, Guid id) => Renew(value, id, logs);

    private static ReadOnlyMemory<byte>? Renew(ReadOnlyMemory<byte> value, Guid id, ILogSurvey? logs) =>
        RootImport.IsLog(value) && logs?.Renew(value, id) is { } renewed ? renewed : default(ReadOnlyMemory<byte>?);
}
