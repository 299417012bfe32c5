using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Names the logs of grains: <c>orleans/events/service/type/key</c> for the events of a journaled grain, and
/// <c>orleans/journals/service/storage/grain</c> for durable collections. Names are stored forever, so these formats
/// must not change.
/// </summary>
internal static class GrainLogNames
{
    public const string Events = "orleans/events/";
    public const string Journals = "orleans/journals/";

    /// <summary>The metadata of a log has this key if its first events came from Orleans' own provider.</summary>
    public const string TakenOver = "takenOver";

    /// <summary>The longest name of a log. A hash replaces a longer name of events.</summary>
    private const int NameBytesMax = 8192;

    public static string EventsOf(string serviceId, GrainId grain)
    {
        var name = EventsPrefixOf(serviceId, grain.Type) + Escape(grain.Key.AsSpan());
        return name.Length <= NameBytesMax
            ? name
            : $"{Events}#{Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(name)))}";
    }

    public static string EventsPrefixOf(string serviceId) => $"{Events}{Escape(Encoding.UTF8.GetBytes(serviceId))}/";

    public static string EventsPrefixOf(string serviceId, GrainType type) =>
        $"{EventsPrefixOf(serviceId)}{Escape(type.AsSpan())}/";

    public static string JournalsPrefixOf(string serviceId) => $"{Journals}{Uri.EscapeDataString(serviceId)}/";

    /// <summary>Orleans' id of a journal follows. For a grain, that is its id as text, without any escape.</summary>
    public static string JournalsPrefixOf(string serviceId, string storage) =>
        $"{JournalsPrefixOf(serviceId)}{Uri.EscapeDataString(storage)}/";

    /// <summary>Reads what <see cref="EventsOf"/> has written. False for any other name, also for a hash.</summary>
    public static bool TryParseEvents(string name, out (string Service, GrainId Grain) parsed)
    {
        parsed = default;
        if (!name.StartsWith(Events, StringComparison.Ordinal)
            || name[Events.Length..].Split('/') is not [var service, var type, var key])
        {
            return false;
        }

        var grain = new GrainId(new GrainType(Unescape(type)), new IdSpan(Unescape(key)));
        parsed = (Encoding.UTF8.GetString(Unescape(service)), grain);
        return EventsOf(parsed.Service, grain) == name;
    }

    /// <summary>
    /// Reads the name of a journal, which may also be that of durable jobs. Nothing in it shows that a type contains a
    /// slash, so the type ends at the first one. Compare such grains as text.
    /// </summary>
    public static bool TryParseJournal(string name, out (string Service, string Storage, GrainId Grain) parsed)
    {
        parsed = default;
        if (!name.StartsWith(Journals, StringComparison.Ordinal)
            || name[Journals.Length..].Split('/', 4) is not [var service, var storage, var type, var key])
        {
            return false;
        }

        var grain = new GrainId(GrainType.Create(type), IdSpan.Create(key));
        parsed = (Uri.UnescapeDataString(service), Uri.UnescapeDataString(storage), grain);
        return true;
    }

    /// <summary>Returns the bytes of one part of the name of events.</summary>
    public static byte[] Unescape(string part)
    {
        var escaped = Encoding.UTF8.GetBytes(part);
        return WebUtility.UrlDecodeToBytes(escaped, 0, escaped.Length);
    }

    private static string Escape(ReadOnlySpan<byte> bytes) =>
        Encoding.ASCII.GetString(WebUtility.UrlEncodeToBytes(bytes.ToArray(), 0, bytes.Length));
}
