using System.Collections.Concurrent;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Admin;

/// <summary>The result of importing a row.</summary>
internal enum RowResult
{
    /// <summary>The register was created.</summary>
    Created,

    /// <summary>The register already contained the same state.</summary>
    Same,

    /// <summary>The register contained another state, which was overwritten because of <c>--overwrite</c>.</summary>
    Overwritten,

    /// <summary>The state was cleared, so there is nothing to import.</summary>
    Cleared,

    /// <summary>No <c>--state</c> names the grain type of this state.</summary>
    Unmapped,

    /// <summary>The register contains something else, and was not changed.</summary>
    Conflict,

    /// <summary>The grain of the row is uncertain, or the state does not fit into a register.</summary>
    Refused,

    /// <summary>The row is of a former hasher, so no grain has seen it since.</summary>
    Outdated,
}

/// <summary>The settings of an import.</summary>
/// <param name="KeyPrefix">The prefix of the register keys of all states.</param>
/// <param name="ValueBytesMax">The largest state as stored, in bytes.</param>
/// <param name="Overwrite">True to overwrite registers that contain another state.</param>
/// <param name="DryRun">True to change nothing.</param>
/// <param name="IsMoving">True if silos write to the registers, so that every state there counts as imported.</param>
internal sealed record ImportSettings(
    string KeyPrefix, int ValueBytesMax, bool Overwrite, bool DryRun, bool IsMoving = false)
{
    /// <summary>True for a grain that was erased in the cluster after a time.</summary>
    public Func<SelectedGrain, DateTimeOffset, bool> WasErased { get; init; } = static (_, _) => false;
}

/// <summary>Copies rows of Orleans' ADO.NET storage into registers, and counts the results.</summary>
internal sealed class StateImport(
    IRegisterClient registers,
    StateMappings mappings,
    TableCensus census,
    ImportSettings settings,
    Action<RowResult, string, string?> report)
{
    public const int RowsAtATime = 32;
    public const string Erased = "its grain was erased, and stays so. Delete the row in the table too";

    private readonly ConcurrentDictionary<string, long> _states = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(string State, RowResult Result), long> _results = [];
    private readonly ConcurrentDictionary<(string State, PayloadClass Class), long> _unmapped = [];
    private long _read;

    /// <summary>The number of rows that were read.</summary>
    public long Read => Interlocked.Read(ref _read);

    /// <summary>The number of rows of each state, without those that were cleared.</summary>
    public IReadOnlyDictionary<string, long> States => _states;

    /// <summary>The number of rows of each state and class that no <c>--state</c> names.</summary>
    public IEnumerable<(string State, PayloadClass Class, long Rows)> Unmapped => _unmapped
        .OrderBy(static one => $"{one.Key}", StringComparer.Ordinal)
        .Select(static one => (one.Key.State, one.Key.Class, one.Value));

    /// <summary>The number of rows with this result.</summary>
    public long Count(RowResult result) => _results.Where(one => one.Key.Result == result).Sum(one => one.Value);

    /// <summary>The number of rows of one state with this result.</summary>
    public long Count(string state, RowResult result) => _results.GetValueOrDefault((state, result));

    /// <summary>Copies the rows, several at a time.</summary>
    /// <exception cref="AdminException">A register could not be reached. Earlier rows are imported.</exception>
    public Task RunAsync(IAsyncEnumerable<StockRow> rows, CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(
            rows,
            new ParallelOptions { MaxDegreeOfParallelism = RowsAtATime, CancellationToken = cancellationToken },
            async (row, token) =>
            {
                Interlocked.Increment(ref _read);
                if (!row.IsCleared)
                {
                    _states.AddOrUpdate(row.State, 1, (_, count) => count + 1);
                }

                var (result, name, reason) = await ImportAsync(row, token);
                _results.AddOrUpdate((row.State, result), 1, static (_, count) => count + 1);
                report(result, name, reason);
            });

    private async Task<(RowResult Result, string Name, string? Reason)> ImportAsync(
        StockRow row, CancellationToken cancellationToken)
    {
        var name = $"state '{row.State}' of service '{row.ServiceId}', {row.Key}";
        var owners = mappings.Match(row);
        var (owner, problem) = StateMappings.Choose(owners);
        if (row.IsCleared)
        {
            // During a move, a register is newer than its row.
            var isCurrent = !settings.IsMoving && !row.Repeated && census.JudgeHasher(row, owner) is null;
            foreach (var grain in owners.Where(_ => isCurrent).Select(static one => one.Grain).OfType<GrainId>())
            {
                var key = GrainStateKey.Of(settings.KeyPrefix, row.ServiceId, grain, row.State);
                if (await RemoveAsync(key, cancellationToken) is { } stale)
                {
                    return (stale.Result, key.Register.Text, stale.Reason);
                }
            }

            return (RowResult.Cleared, name, null);
        }

        if (owners is [])
        {
            _unmapped.AddOrUpdate((row.State, row.Class), 1, static (_, count) => count + 1);
            return (RowResult.Unmapped, name, null);
        }

        if (census.JudgeHasher(row, owner) is { } unseen)
        {
            return (unseen.Result, name, unseen.Reason);
        }

        return (FindFlaw(row) ?? problem ?? census.FindDoubt(row, owner!)) is { } reason
            ? (RowResult.Refused, name, reason)
            : await CopyAsync(row, owner!.Grain!.Value, cancellationToken);
    }

    private static string? FindFlaw(StockRow row) => row switch
    {
        { Repeated: true } => "the table has several rows of this state",
        { Payload: null } =>
            $"it is in the column {row.OtherColumn}, which Orleans 7 and later do not read. If the storage's " +
            "serializer is JSON, copy it to PayloadBinary first, as UTF-8",
        _ when row.State.Contains('`', StringComparison.Ordinal) =>
            "Orleans has shortened the name of this state, because it has a backtick. Copy it with IGrainStateMover",
        _ => null,
    };

    /// <summary>An earlier import may have copied a state that its grain has cleared in the table since.</summary>
    /// <returns>Null if the register has no state.</returns>
    private async Task<(RowResult Result, string? Reason)?> RemoveAsync(
        GrainStateKey key, CancellationToken cancellationToken)
    {
        var outcome = await registers.GetAsync(key.Register, cancellationToken);
        if (!(outcome as Outcome.Applied ?? throw StateWrites.Failure(key.Register, outcome)).Current.Exists)
        {
            return null;
        }

        var marker = GrainStateRecord.EncodeCleared(key.FullName);
        var (result, reason, _) = await StateWrites.WriteAsync(
            registers, key.Register, marker, settings.DryRun, now => Compare(key, null, now), cancellationToken);
        return result is RowResult.Same or RowResult.Created ? null : (result, reason);
    }

    private async Task<(RowResult Result, string Name, string? Reason)> CopyAsync(
        StockRow row, GrainId grain, CancellationToken cancellationToken)
    {
        var key = GrainStateKey.Of(settings.KeyPrefix, row.ServiceId, grain, row.State);
        var bytes = new GrainStateRecord(Cleared: false, key.FullName, row.Payload).Encode();
        var forgotten = new MoveSubject(row.ServiceId, "", settings.KeyPrefix).ForgottenKeyOf(grain).Register;
        if (await IsForgottenAsync(forgotten, cancellationToken))
        {
            return (RowResult.Cleared, key.Register.Text, null);
        }

        if (settings.WasErased(new(row.ServiceId, grain.Type, grain.Key), row.Modified))
        {
            return (RowResult.Refused, key.Register.Text, Erased);
        }

        if (bytes.Length > settings.ValueBytesMax)
        {
            var limit = $"it has {bytes.Length} bytes as stored, over the limit of {settings.ValueBytesMax}";
            return (RowResult.Refused, key.Register.Text, limit);
        }

        var (result, reason, copy) = await StateWrites.WriteAsync(
            registers, key.Register, bytes, settings.DryRun, now => Compare(key, row.Payload, now), cancellationToken);
        if (copy is { } own && !settings.DryRun && await IsForgottenAsync(forgotten, cancellationToken))
        {
            await ClearAsync(key, own, cancellationToken); // It was forgotten between the first look and the copy.
            result = RowResult.Cleared;
        }

        return (result, key.Register.Text, reason);
    }

    /// <summary>Replaces the import's own copy by a marker. A refusal means that the copy is gone already.</summary>
    private async Task ClearAsync(GrainStateKey key, ETag copy, CancellationToken cancellationToken)
    {
        var marker = GrainStateRecord.EncodeCleared(key.FullName);
        for (var tries = 1; ; tries++)
        {
            var outcome = await LargeValues.WriteAsync(registers, key.Register, copy, marker, cancellationToken);
            if (outcome is Outcome.Applied or Outcome.Refused)
            {
                return;
            }

            if (tries == StateWrites.TriesMax)
            {
                throw registers.ToException(key.Register, outcome);
            }
        }
    }

    private async Task<bool> IsForgottenAsync(RegisterKey marker, CancellationToken cancellationToken) =>
        settings.IsMoving && await registers.GetAsync(marker, cancellationToken) switch
        {
            Outcome.Applied read => read.Current.Exists,
            var failed => throw StateWrites.Failure(marker, failed),
        };

    /// <summary>Compares a register with the payload of its row, which is null for a cleared state.</summary>
    private (RowResult Result, string? Reason) Compare(GrainStateKey key, byte[]? payload, Snapshot current)
    {
        GrainStateRecord stored;
        try
        {
            stored = GrainStateRecord.Decode(key, current.Payload);
        }
        catch (InvalidDataException)
        {
            return (RowResult.Conflict, "it contains something other than a grain state"); // Never overwritten.
        }

        var isSame = payload is null ? stored.Cleared : !stored.Cleared && stored.Payload.Span.SequenceEqual(payload);
        return isSame || settings.IsMoving ? (RowResult.Same, null)
            : settings.Overwrite ? (RowResult.Overwritten, null)
            : stored.Cleared ? (RowResult.Conflict, $"its state was cleared, at ETag {current.ETag}")
            : (RowResult.Conflict, $"it contains another state, at ETag {current.ETag}");
    }
}
