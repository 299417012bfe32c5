using System.Globalization;
using System.Text;
using System.Text.Json;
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
    private const int ReminderFormat = 2;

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
        var stateHash = unchecked((int)StableHash.ComputeHash(Encoding.UTF8.GetBytes(name.State)));
        var place = Join(key.Hash, stateHash, key.N0, key.N1, name.State, key.Extension);
        return new(place, [record.Payload.ToArray()], record.Version);
    }

    /// <summary>Reads the JSON that the package of reminders stores.</summary>
    public static MirroredRow OfReminder(ReadOnlyMemory<byte> value)
    {
        using var document = JsonDocument.Parse(value);
        var json = document.RootElement;
        if (json.GetProperty("format").GetInt32() != ReminderFormat)
        {
            throw new KeyFailedException(
                "The reminder has another format. Use the command line of the silos' release.");
        }

        var grain = json.GetProperty("grain").GetString()!;
        var start = json.GetProperty("startAt").GetDateTime();
        var period = TimeSpan.Parse(json.GetProperty("period").GetString()!, CultureInfo.InvariantCulture);
        return new(
            Join(grain, json.GetProperty("name").GetString()),
            [
                start.Kind == DateTimeKind.Local ? start.ToUniversalTime() : new(start.Ticks, DateTimeKind.Utc),
                (long)period.TotalMilliseconds,
                unchecked((int)GrainId.Parse(grain, CultureInfo.InvariantCulture).GetUniformHashCode()),
            ]);
    }

    public static string?[] Split(string place) =>
        Array.ConvertAll(place.Split('/'), static part => part == Null ? null : Uri.UnescapeDataString(part));

    public static string Join(params object?[] parts) => string.Join('/', parts.Select(static part =>
        part is null ? Null : Uri.EscapeDataString(Convert.ToString(part, CultureInfo.InvariantCulture)!)));
}
