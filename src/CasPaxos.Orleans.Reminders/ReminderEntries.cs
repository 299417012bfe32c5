using System.Globalization;

namespace CasPaxos.Orleans;

/// <summary>Converts between stored reminders and Orleans' entries.</summary>
internal static class ReminderEntries
{
    extension(ReminderRecord record)
    {
        public static ReminderRecord From(ReminderEntry entry) => new(
            ReminderRecord.FormatNow,
            entry.GrainId.ToString(),
            entry.ReminderName,
            entry.StartAt,
            entry.Period,
            Guid.NewGuid().ToString("N"));

        /// <inheritdoc cref="ReminderRecord.Read"/>
        public static ReminderEntry Decode(RegisterKey key, ReadOnlyMemory<byte> value) =>
            ReminderRecord.Read(key, value).ToEntry(key);

        public ReminderEntry ToEntry(RegisterKey key) => new()
        {
            // The type of the grain may contain a slash too. Then only the key shows where it ends.
            GrainId = record.Grain.AsSpan().Count('/') > 1
                && ReminderKeys.TryParse(key.Text, () => record.Grain, out var parsed)
                && $"{parsed.Grain}" == record.Grain
                    ? parsed.Grain
                    : GrainId.Parse(record.Grain, CultureInfo.InvariantCulture),
            ReminderName = record.Name,
            StartAt = record.StartAt,
            Period = record.Period,
            ETag = record.ETag,
        };
    }
}
