using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Queries;

/// <summary>One mapping of one grain class.</summary>
/// <param name="Registers">Those of the grain's provider.</param>
/// <param name="Service">The service id of that provider.</param>
/// <param name="Row">The entity that the mapping returns.</param>
internal abstract record GrainSource(IRegisterClient Registers, string Service, Type Row)
{
    public abstract IEnumerable<string> Prefixes { get; }

    /// <summary>Says what is mapped. It names no class, so that renaming one changes nothing.</summary>
    public abstract string Shape { get; }

    public abstract bool Covers(string key);
}

internal sealed record StateSource(
    StorageParts Storage,
    GrainType Grain,
    string StateName,
    Type Row,
    Func<GrainId, GrainStateRecord, IEnumerable<object>> Map) : GrainSource(Storage.Registers, Storage.ServiceId, Row)
{
    private readonly string _prefix = GrainStateKey.PrefixOf(Storage.Options.KeyPrefix, Storage.ServiceId, Grain);
    private readonly string _suffix = $"/{GrainStateKey.Escape(StateName)}";
    private readonly string _hashed = GrainStateKey.HashPrefixOf(Storage.Options.KeyPrefix, Storage.ServiceId);

    public override IEnumerable<string> Prefixes => [_prefix, _hashed];

    public override string Shape => $"{_prefix}*{_suffix}";

    /// <summary>A very long name is only a hash in its key. Then only <see cref="Maps"/> can tell.</summary>
    public override bool Covers(string key) =>
        (key.StartsWith(_prefix, StringComparison.Ordinal) && key.EndsWith(_suffix, StringComparison.Ordinal))
        || (key.StartsWith(_hashed, StringComparison.Ordinal) && GrainStateKey.IsHashed(key));

    public bool Maps(GrainStateName name) =>
        (name.Prefix, name.Service, name.Grain.Type, name.State)
        == (Storage.Options.KeyPrefix, Service, Grain, StateName);
}

internal sealed record EventSource(
    EventSourcing.EventProvider Provider,
    GrainType Grain,
    Type Row,
    Func<ReadOnlyMemory<byte>, object> Decode,
    Func<GrainId, int, object, IEnumerable<object>> Map) : GrainSource(Provider.Registers, Provider.ServiceId, Row)
{
    private readonly string _prefix = LogKeys.PrefixOf(GrainLogNames.EventsPrefixOf(Provider.ServiceId, Grain));

    public override IEnumerable<string> Prefixes => [_prefix];

    public override string Shape => $"{_prefix}*";

    public override bool Covers(string key) => key.StartsWith(_prefix, StringComparison.Ordinal);
}
