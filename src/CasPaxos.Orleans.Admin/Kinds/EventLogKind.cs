using System.Text;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;

namespace CasPaxos.Orleans.Storage;

/// <summary>The logs of journaled grains.</summary>
internal sealed class EventLogKind()
    : GrainKind("event logs of journaled grains", LogKeys.Prefix + GrainLogNames.Events)
{
    public override string PrefixOf(string service) => LogKeys.Prefix + GrainLogNames.EventsPrefixOf(service);

    public override string Unescape(string segment) => Encoding.UTF8.GetString(GrainLogNames.Unescape(segment));

    public override string Describe(string name) => "events";

    public override GrainOwner? FindOwner(string key, ReadOnlyMemory<byte> value)
    {
        // The key of a long name is cut, but still shows the service and the type.
        var name = !key.Contains('#', StringComparison.Ordinal) ? key[LogKeys.Prefix.Length..]
            : value.IsEmpty ? key[LogKeys.Prefix.Length..(key.LastIndexOf('/') + 1)]
            : LogRootFormat.Decode(value).Name;
        return GrainLogNames.TryParseEvents(name, out var events) ? new(events.Service, events.Grain, this) : null;
    }

    public override bool MayBeOf(GrainKeys grain, string key) => key == grain.Events.Text;

    public override IEnumerable<KeyPlace> ListPlaces(GrainKeys grain, string storage) =>
        [new(grain.Events.Text, IsKey: true)];

    public override IEnumerable<string> ListPrefixes(StoredService service, GrainType type) =>
        [LogKeys.PrefixOf(GrainLogNames.EventsPrefixOf(service.Id, type))];

    public override IEnumerable<string> ListTypeFolders(StoredService service) => [PrefixOf(service.Id)];
}
