using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>A subscription that is stuck. The name stays the same on every silo.</summary>
internal readonly record struct StuckName(QueueName Queue, string Hash)
{
    public const string All = "orleans/streams/stuck/";

    private const int HashDigits = 12;

    public string Log => PrefixOf(Queue) + Hash;

    /// <summary>The name that users see. It cannot be taken for that of a dead letter.</summary>
    public string Id => FormattableString.Invariant($"{Queue.Number}-c{Hash}");

    public static string PrefixOf(ProviderName provider) =>
        $"{All}{Uri.EscapeDataString(provider.ServiceId)}/{Uri.EscapeDataString(provider.Name)}/";

    public static string PrefixOf(QueueName queue) =>
        FormattableString.Invariant($"{PrefixOf(queue.Provider)}{queue.Number:D3}/");

    public static StuckName Of(QueueName queue, string stream, Guid subscription) => new(
        queue,
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{subscription:N}/{stream}")))[..HashDigits]);

    /// <exception cref="ArgumentException">The text is not an id.</exception>
    public static StuckName Parse(ProviderName provider, string id) =>
        (id?.Trim().Split("-c") is [var queue, var hash] ? TryOf(provider, queue, hash) : null)
            ?? throw new ArgumentException(
                $"'{id}' is not the id of a stuck consumer. Such an id looks like 3-c5f0e19a27b44.", nameof(id));

    /// <summary>Returns the consumer that a log describes; null if it is another log.</summary>
    public static StuckName? FromLog(string log) =>
        log.Split('/') is [_, _, _, var service, var provider, var queue, var hash]
            ? TryOf(ProviderName.FromPath(service, provider), queue, hash)
            : null;

    private static StuckName? TryOf(ProviderName provider, string queue, string hash) =>
        int.TryParse(queue, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && hash.Length == HashDigits && hash.All(char.IsAsciiHexDigitLower)
            ? new StuckName(new QueueName(provider, number), hash)
            : null;
}

/// <summary>What an operator wants for a stuck consumer.</summary>
/// <param name="IsSkip">True to make a dead letter of the event at the index, false to continue at the index.</param>
/// <param name="Index">An index in the consumer's queue. That of an inherited entry may be negative.</param>
internal sealed record ConsumerRequest(bool IsSkip, long Index)
{
    private const string Skip = "skip";
    private const string Move = "move to";

    public static ConsumerRequest? TryParse(string text) =>
        text.LastIndexOf(' ') is > 0 and var space && text[..space] is Skip or Move
            && long.TryParse(text[(space + 1)..], CultureInfo.InvariantCulture, out var index)
            ? new(text[..space] == Skip, index)
            : null;

    /// <summary>The text that is stored, and that users see.</summary>
    public override string ToString() => FormattableString.Invariant($"{(IsSkip ? Skip : Move)} {Index}");
}

/// <summary>
/// A stuck consumer: a log without entries. The silo that delivers writes its metadata, and operators add a request.
/// Delivery does not depend on it, so it may be lost, and versions that do not know it can run the queue.
/// </summary>
internal sealed record StoredStuck(StuckName Name, LogState Log)
{
    public const string RequestKey = "request";

    private const int TextMax = 1000;

    /// <summary>
    /// A random name of this one time that the consumer is stuck. A request counts only for it, so one that a restore
    /// brings back does nothing.
    /// </summary>
    public string Episode => Text("episode");

    public string Stream => Text("stream");

    public string Consumer => Text("consumer");

    public string Error => Text("error");

    /// <summary>The index of the entry that the consumer does not take.</summary>
    public long Position => long.TryParse(Text("position"), CultureInfo.InvariantCulture, out var index) ? index : 0;

    public DateTimeOffset Since => DateTimeOffset.TryParse(Text("since"), CultureInfo.InvariantCulture, out var time)
        ? time
        : default;

    public ConsumerRequest? Request => ConsumerRequest.TryParse(Text(RequestKey));

    public static Dictionary<string, string> Describe(
        string episode, string stream, string consumer, long position, DateTimeOffset since, string error) => new()
        {
            ["episode"] = episode,
            ["stream"] = Shorten(stream),
            ["consumer"] = Shorten(consumer),
            ["position"] = position.ToString(CultureInfo.InvariantCulture),
            ["since"] = since.ToString("u", CultureInfo.InvariantCulture),
            ["error"] = Shorten(error),
        };

    /// <summary>Also replaces broken surrogate pairs, which metadata cannot hold.</summary>
    private static string Shorten(string text) => string.Concat(text.EnumerateRunes().Take(TextMax));

    private string Text(string key) => Log.Metadata.GetValueOrDefault(key, "");
}
