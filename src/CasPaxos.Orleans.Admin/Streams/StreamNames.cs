using System.Globalization;

namespace CasPaxos.Orleans.Streaming;

/// <summary>A stream provider of a service. Each of its queues and dead letters is a log.</summary>
internal readonly record struct ProviderName(string ServiceId, string Name)
{
    public const string AllQueues = "orleans/streams/queues/";
    public const string AllLetters = "orleans/streams/dead/";
    public const string AllTurns = "orleans/streams/turns/";
    public const string AllGrowths = "orleans/streams/growths/";
    public const string AllNewSubscriptions = "orleans/streams/new/";

    public string QueuePrefix => AllQueues + Path;

    public string LetterPrefix => AllLetters + Path;

    public string NewSubscriptionPrefix => AllNewSubscriptions + Path;

    /// <summary>The log whose metadata names the cluster that delivers.</summary>
    public string TurnLog => $"{AllTurns}{Path}cluster";

    /// <summary>It is beside the turn, so that imports take it for a silo's own.</summary>
    public string SubscriberLog => $"{AllTurns}{Path}subscribers";

    private string Path => $"{Uri.EscapeDataString(ServiceId)}/{Uri.EscapeDataString(Name)}/";

    public static ProviderName FromPath(string serviceId, string name) =>
        new(Uri.UnescapeDataString(serviceId), Uri.UnescapeDataString(name));

    /// <summary>The log whose metadata has the number of queues that has followed this one.</summary>
    public string GrowthLog(int queues) => FormattableString.Invariant($"{AllGrowths}{Path}{queues:D3}");
}

/// <summary>A queue of a provider.</summary>
internal readonly record struct QueueName(ProviderName Provider, int Number)
{
    public string Log => FormattableString.Invariant($"{Provider.QueuePrefix}{Number:D3}");

    public string LetterPrefix => FormattableString.Invariant($"{Provider.LetterPrefix}{Number:D3}/");

    /// <summary>Returns the queue that a log holds; null if it is another log.</summary>
    public static QueueName? FromLog(string log) =>
        log.Split('/') is [_, _, _, var service, var provider, var number]
            && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var queue)
            ? new QueueName(ProviderName.FromPath(service, provider), queue)
            : null;

    public override string ToString() => $"queue {Number} of the stream provider '{Provider.Name}'";
}

/// <summary>A dead letter. It is named after the number in the token of its event.</summary>
internal readonly record struct LetterName(QueueName Queue, long Index)
{
    public string Log => FormattableString.Invariant($"{Queue.LetterPrefix}{Index:D19}");

    /// <summary>The name that users see.</summary>
    public string Id => FormattableString.Invariant($"{Queue.Number}-{Index}");

    /// <exception cref="ArgumentException">The text is not an id.</exception>
    public static LetterName Parse(ProviderName provider, string id) =>
        (id?.Trim().Split('-') is [var queue, var index] ? Of(provider, queue, index) : null)
            ?? throw new ArgumentException(
                $"'{id}' is not the id of a dead letter. An id is a queue and an index, such as 3-1042.", nameof(id));

    /// <summary>Returns the dead letter that a log holds; null if it is another log.</summary>
    public static LetterName? FromLog(string log) =>
        log.Split('/') is [_, _, _, var service, var provider, var queue, var index]
            ? Of(ProviderName.FromPath(service, provider), queue, index)
            : null;

    private static LetterName? Of(ProviderName provider, string queue, string index) =>
        int.TryParse(queue, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && long.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out var place)
            ? new LetterName(new QueueName(provider, number), place)
            : null;
}
