using CasPaxos.Logs;
using CasPaxos.Orleans.Moving;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// An entry of <see cref="StoredKinds"/>. Its class says whose data the registers hold, and so what forgetting a grain
/// does with them. Pure.
/// </summary>
/// <param name="title">Names the registers for people.</param>
/// <param name="prefix">Begins all their keys.</param>
internal abstract class StoredKind(string title, string prefix)
{
    public string Title => title;

    public string Prefix => prefix;

    /// <summary>True if they describe running processes, so that an earlier value must not return.</summary>
    public bool IsOfProcesses { get; init; }

    /// <summary>True for logs that a silo creates without any call. A restore may replace them if unused.</summary>
    public bool IsMadeAtStart { get; init; }

    public bool IsLog => Prefix.StartsWith(LogKeys.Prefix, StringComparison.Ordinal);

    /// <summary>True also for the keys of the kinds that this one contains.</summary>
    public virtual bool Has(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Returns what the keys of a service begin with, if its id follows the prefix.</summary>
    public virtual string PrefixOf(string service) => $"{Prefix}{Uri.EscapeDataString(service)}/";

    /// <summary>Reads a segment of a key, such as the service.</summary>
    public virtual string Unescape(string segment) => Uri.UnescapeDataString(segment);
}

/// <summary>Logs with the data of many grains. Forgetting a grain keeps them, and says so.</summary>
/// <param name="title">Names them for people.</param>
/// <param name="prefix">Begins all their keys.</param>
/// <param name="notice">Tells the operator what is left of the grain.</param>
internal class SharedKind(string title, string prefix, string notice) : StoredKind(title, prefix)
{
    public string Notice => notice;

    /// <summary>Returns what the keys of a service begin with, before a long one is cut.</summary>
    public virtual IEnumerable<string> ListPrefixes(StoredService service) => [PrefixOf(service.Id)];
}

/// <summary>The journals of durable jobs. They lie among those of grains.</summary>
internal sealed class JobShardKind() : SharedKind(
    "shards of durable jobs",
    LogKeys.Prefix + GrainLogNames.Journals,
    "Its durable jobs keep their metadata until their shard has ended, and will still run.")
{
    public override bool Has(string key) => base.Has(key)
        && GrainLogNames.TryParseJournal(key[LogKeys.Prefix.Length..], out var journal)
        && GrainKeys.IsJobShard(journal.Grain);

    public override IEnumerable<string> ListPrefixes(StoredService service) =>
        service.Journals.Select(static storage => storage + GrainKeys.JobShards);
}

/// <summary>What the providers note for themselves. It may name a grain, but has none of its data.</summary>
internal class BookkeepingKind(string title, string prefix) : StoredKind(title, prefix);

/// <summary>The records of moves. They lie among the states.</summary>
internal sealed class MoveKind() : BookkeepingKind("records of moves", MoveSubject.Prefix)
{
    public override bool Has(string key) => base.Has(key) && key.Count('/') == Prefix.Count('/') + 1;
}

/// <summary>What no provider of this release writes. Nothing is known about its contents.</summary>
internal sealed class ForeignKind(string title, string prefix) : StoredKind(title, prefix);
