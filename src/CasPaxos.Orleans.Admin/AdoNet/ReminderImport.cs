using System.Collections.Concurrent;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Admin;

/// <summary>Copies rows of Orleans' ADO.NET reminders into registers, and counts the results.</summary>
internal sealed class ReminderImport(
    IRegisterClient registers, ImportSettings settings, Action<RowResult, string, string?> report)
{
    private readonly ConcurrentDictionary<RowResult, long> _results = [];

    /// <summary>The number of rows that are done.</summary>
    public long Read => _results.Values.Sum();

    /// <summary>The number of rows with this result.</summary>
    public long Count(RowResult result) => _results.GetValueOrDefault(result);

    /// <summary>Copies the rows, several at a time.</summary>
    /// <exception cref="AdminException">A register could not be reached. Earlier rows are imported.</exception>
    public Task RunAsync(IEnumerable<StockReminder> rows, CancellationToken cancellationToken) => Parallel.ForEachAsync(
        rows,
        new ParallelOptions { MaxDegreeOfParallelism = StateImport.RowsAtATime, CancellationToken = cancellationToken },
        async (row, token) =>
        {
            var (result, name, reason) = await ImportAsync(row, token);
            _results.AddOrUpdate(result, 1, static (_, count) => count + 1);
            report(result, name, reason);
        });

    private async Task<(RowResult Result, string Name, string? Reason)> ImportAsync(
        StockReminder row, CancellationToken cancellationToken)
    {
        if (row.FindGrain() is not { } grain || row.Name is "")
        {
            return (
                RowResult.Refused,
                $"reminder '{row.Name}' of service '{row.ServiceId}', grain '{row.Grain}'",
                "it has no name, or its GrainId does not fit its GrainHash. The id may be cut off, or be of Orleans 3");
        }

        var key = new ReminderKeys(row.ServiceId).Of(grain, row.Name);
        if (settings.WasErased(new(row.ServiceId, grain.Type, grain.Key), DateTimeOffset.MinValue))
        {
            return (RowResult.Refused, key.Text, StateImport.Erased);
        }

        // The ETag stays, because a grain may have stored it with the handle of its reminder.
        var value = new ReminderRecord(ReminderRecord.FormatNow, row.Grain, row.Name, row.StartAt, row.Period, row.ETag)
            .Encode();
        var (result, reason, _) = await StateWrites.WriteAsync(
            registers, key, value, settings.DryRun, current => Compare(key, row, current), cancellationToken);
        return (result, key.Text, reason);
    }

    private (RowResult Result, string? Reason) Compare(RegisterKey key, StockReminder row, Snapshot current)
    {
        ReminderRecord stored;
        try
        {
            stored = ReminderRecord.Read(key, current.Payload);
        }
        catch (InvalidDataException)
        {
            return (RowResult.Conflict, "it contains something other than a reminder");
        }

        return stored.StartAt == row.StartAt && stored.Period == row.Period ? (RowResult.Same, null)
            : settings.Overwrite ? (RowResult.Overwritten, null)
            : (RowResult.Conflict, $"the reminder has other times, at ETag {current.ETag}");
    }
}
