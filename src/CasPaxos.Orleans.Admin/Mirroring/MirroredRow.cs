using System.Globalization;
using System.Text;
using System.Text.Unicode;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Following;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Mirroring;

/// <summary>A row as Orleans' ADO.NET providers would write it. Pure.</summary>
/// <param name="Place">The values of the columns that identify it, escaped and joined by slashes.</param>
/// <param name="Values">The values of its other columns.</param>
/// <param name="StateVersion">The version of a state's class, for which the row has no column.</param>
internal sealed record MirroredRow(string Place, object[] Values, int StateVersion = 0)
{
    /// <summary>Stands for NULL. No text is escaped like this.</summary>
    private const string Null = "%";

    /// <exception cref="KeyFailedException">Orleans would not find the state, or could not read it.</exception>
    public static MirroredRow OfState(GrainStateName name, GrainStateRecord record, bool anySerializer)
    {
        var problem = record.IsBinary && !anySerializer
            ? "The state is binary. Write it with the Default serializer, or add --any-serializer."
            : !Utf8.IsValid(name.Grain.Key.AsSpan()) ? "The grain's key is not text."
            : name.State.Contains('`') ? "Orleans would shorten the state's name, because it has a backtick."
            : null;
        if (problem is not null)
        {
            throw new KeyFailedException(problem);
        }

        var key = StockKey.Of(name.Grain.Key);
        var stateHash = StockHash.Of(Encoding.UTF8.GetBytes(name.State), StockHasher.Default);
        var place = Join(key.Hash, stateHash, key.N0, key.N1, name.State, key.Extension);
        return new(place, [record.Payload.ToArray()], record.Version);
    }

    /// <exception cref="KeyFailedException">The value is no reminder of this release.</exception>
    public static MirroredRow OfReminder(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        ReminderRecord reminder;
        try
        {
            reminder = ReminderRecord.Read(key, value);
        }
        catch (InvalidDataException)
        {
            throw new KeyFailedException(
                "The reminder is damaged, or has another format. Use the command line of the silos' release.");
        }

        var start = reminder.StartAt;
        return new(
            Join(reminder.Grain, reminder.Name),
            [
                start.Kind == DateTimeKind.Local ? start.ToUniversalTime() : new(start.Ticks, DateTimeKind.Utc),
                (long)reminder.Period.TotalMilliseconds,
                unchecked((int)GrainId.Parse(reminder.Grain, CultureInfo.InvariantCulture).GetUniformHashCode()),
            ]);
    }

    public static string?[] Split(string place) =>
        Array.ConvertAll(place.Split('/'), static part => part == Null ? null : Uri.UnescapeDataString(part));

    public static string Join(params object?[] parts) => string.Join('/', parts.Select(static part =>
        part is null ? Null : Uri.EscapeDataString(Convert.ToString(part, CultureInfo.InvariantCulture)!)));
}
