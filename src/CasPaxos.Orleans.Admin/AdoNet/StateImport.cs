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
}

/// <summary>The settings of an import.</summary>
/// <param name="KeyPrefix">The prefix of the register keys of all states.</param>
/// <param name="ValueBytesMax">The largest state as stored, in bytes.</param>
/// <param name="Overwrite">True to overwrite registers that contain another state.</param>
/// <param name="DryRun">True to change nothing.</param>
/// <param name="IsMoving">True if silos write to the registers, so that every state there counts as imported.</param>
internal sealed record ImportSettings(
    string KeyPrefix, int ValueBytesMax, bool Overwrite, bool DryRun, bool IsMoving = false);

/// <summary>Copies rows of Orleans' ADO.NET storage into registers, and counts the results.</summary>
internal sealed class StateImport(
    IRegisterClient registers,
    StateMappings mappings,
    ImportSettings settings,
    Action<RowResult, string, string?> report)
{
    private const int RowsAtATime = 32;
    private const int TriesMax = 3;
    private const string OthersChangeIt = "others are changing it";

    private readonly ConcurrentDictionary<string, long> _states = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(string State, RowResult Result), long> _results = [];
    private long _read;

    /// <summary>The number of rows that were read.</summary>
    public long Read => Interlocked.Read(ref _read);

    /// <summary>The number of rows of each state, without those that were cleared.</summary>
    public IReadOnlyDictionary<string, long> States => _states;

    /// <summary>The number of rows of each state that no <c>--state</c> names.</summary>
    public IEnumerable<KeyValuePair<string, long>> Unmapped =>
        _states.Where(state => !mappings.Contains(state.Key)).OrderBy(state => state.Key, StringComparer.Ordinal);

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
        if (row.IsCleared)
        {
            return (RowResult.Cleared, name, null);
        }

        if (!mappings.Contains(row.State))
        {
            return (RowResult.Unmapped, name, null);
        }

        if (row.Repeated)
        {
            return (RowResult.Refused, name, "the table has several rows of this state");
        }

        if (row.Payload is null)
        {
            return (
                RowResult.Refused,
                name,
                $"it is in the column {row.OtherColumn}, which Orleans 7 and later do not read. If the storage's " +
                "serializer is JSON, copy it to PayloadBinary first, as UTF-8");
        }

        var (grain, problem) = mappings.Find(row);
        if (grain is null)
        {
            return (RowResult.Refused, name, problem);
        }

        var key = GrainStateKey.Of(settings.KeyPrefix, row.ServiceId, grain.Value, row.State);
        var record = new GrainStateRecord(Cleared: false, key.FullName, row.Payload);
        var bytes = record.Encode();
        var forgotten = new MoveSubject(row.ServiceId, "", settings.KeyPrefix).ForgottenKeyOf(grain.Value).Register;
        if (await IsForgottenAsync(forgotten, cancellationToken))
        {
            return (RowResult.Cleared, key.Register.Text, null);
        }

        if (bytes.Length > settings.ValueBytesMax)
        {
            var limit = $"it has {bytes.Length} bytes as stored, over the limit of {settings.ValueBytesMax}";
            return (RowResult.Refused, key.Register.Text, limit);
        }

        var (result, reason, copy) = await WriteAsync(key, record, bytes, cancellationToken);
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

            if (tries == TriesMax)
            {
                throw registers.ToException(key.Register, outcome);
            }
        }
    }

    private async Task<bool> IsForgottenAsync(RegisterKey marker, CancellationToken cancellationToken) =>
        settings.IsMoving && await registers.GetAsync(marker, cancellationToken) switch
        {
            Outcome.Applied read => read.Current.Exists,
            var failed => throw Failure(new(marker, FullName: null), failed),
        };

    /// <returns>Also the ETag of the register, if its value is or may be a copy that this call has made.</returns>
    private async Task<(RowResult Result, string? Reason, ETag? Copy)> WriteAsync(
        GrainStateKey key, GrainStateRecord record, byte[] bytes, CancellationToken cancellationToken)
    {
        var isInDoubt = false;
        for (var tries = 1; ; tries++)
        {
            // After an unknown outcome, repeat the attempt. If the state was written after all, it is found and is the
            // same.
            var outcome = await StateWrites.CreateAsync(
                registers, key.Register, bytes, settings.DryRun, cancellationToken);
            var judged = Judge(key, record, outcome);
            if (judged?.Result == RowResult.Overwritten && outcome is Outcome.Refused { Current.ETag: var seen })
            {
                outcome = await LargeValues.WriteAsync(registers, key.Register, seen, bytes, cancellationToken);
                judged = outcome switch
                {
                    Outcome.Applied => judged,
                    Outcome.Refused => (RowResult.Conflict, OthersChangeIt),
                    _ => null,
                };
            }

            if (judged is { } known)
            {
                ETag? copy = outcome switch
                {
                    Outcome.Applied applied => applied.ETag,
                    Outcome.Refused { Current: var found } when isInDoubt && found.Payload.Span.SequenceEqual(bytes) =>
                        found.ETag,
                    _ => null,
                };
                return (known.Result, known.Reason, copy);
            }

            isInDoubt |= outcome is Outcome.Unknown;
            if (tries == TriesMax)
            {
                // From a distance, every attempt may lose to a grain that writes constantly.
                return outcome is Outcome.Unavailable { WasOutbid: true, Unreadable: false } && !isInDoubt
                    ? (RowResult.Conflict, OthersChangeIt, null)
                    : throw Failure(key, outcome);
            }
        }
    }

    /// <summary>Converts an outcome into the result of the row; null if the outcome is not known.</summary>
    private (RowResult Result, string? Reason)? Judge(GrainStateKey key, GrainStateRecord record, Outcome outcome) =>
        outcome switch
        {
            Outcome.Applied { Current.Exists: true } read when settings.DryRun => Compare(key, record, read.Current),
            Outcome.Applied => (RowResult.Created, null),
            Outcome.Refused { Reason: RefusalReason.Exists } refused => Compare(key, record, refused.Current),
            Outcome.Unavailable or Outcome.Unknown => null,
            _ => throw registers.ToException(key.Register, outcome),
        };

    private (RowResult Result, string? Reason) Compare(GrainStateKey key, GrainStateRecord record, Snapshot current)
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

        var isSame = !stored.Cleared && stored.Payload.Span.SequenceEqual(record.Payload.Span);
        return isSame || settings.IsMoving ? (RowResult.Same, null)
            : settings.Overwrite ? (RowResult.Overwritten, null)
            : stored.Cleared ? (RowResult.Conflict, $"its state was cleared, at ETag {current.ETag}")
            : (RowResult.Conflict, $"it contains another state, at ETag {current.ETag}");
    }

    private static AdminException Failure(GrainStateKey key, Outcome outcome) => outcome switch
    {
        Outcome.Unknown unknown => new AdminException(
            AdminFailure.OutcomeUnknown,
            $"It is not known whether register '{key.Register}' was written. {unknown.Reason}"),
        Outcome.Unavailable unavailable => new AdminException(
            AdminFailure.Unavailable, $"Unavailable: register '{key.Register}' was not written. {unavailable.Reason}"),
        _ => throw new System.Diagnostics.UnreachableException(),
    };
}
