using System.Collections.Concurrent;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>Turns a storage's states into records and back. It chooses version, serializer and packing.</summary>
internal sealed partial class StateCodec : IStateChain
{
    private readonly ConcurrentDictionary<GrainType, bool> _isBinary = [];
    private readonly StateOwners<KeptMembers> _binaryOwners = new();
    private readonly StateOwners<CarriedMembers> _jsonOwners = new();
    private readonly CasPaxosGrainStorageOptions _options;
    private readonly Dictionary<string, StateSerializer> _byType = new(StringComparer.OrdinalIgnoreCase);
    private readonly Lazy<BinaryStates> _binary;
    private readonly Lazy<PartStore?> _parts;
    private readonly Lazy<IGrainStorageSerializer> _usual;
    private readonly ReadBackCheck _readBack;
    private readonly UnknownMemberReports _reports;
    private readonly ILogger _logger;

    public StateCodec(CasPaxosGrainStorageOptions options, IRegisterClient registers, IServiceProvider services)
    {
        (_options, _logger) = (options, services.GetRequiredService<ILogger<StateCodec>>());
        _usual = new(() => DefaultJson.For(options.GrainStorageSerializer, services));
        _binary = new(() => new BinaryStates(Usual, services));
        _reports = new(_logger);
        _parts = new(() => PartStore.Find(registers));
        _readBack = new(services);
        Versions = new(services.GetServices<StateUpgrade>());
        Choose(options.BinaryGrainTypes, StateSerializer.Binary);
        Choose(options.DefaultGrainTypes, StateSerializer.Default);

        void Choose(IList<string> names, StateSerializer serializer) => names
            .SelectMany(name => Resolve(name.Trim(), services)).ToList().ForEach(type => _byType[type] = serializer);
    }

    public StateVersions Versions { get; }

    /// <summary>Writes and reads the states that are not binary.</summary>
    public IGrainStorageSerializer Usual => _usual.Value;

    /// <summary>Returns the grain types of this silo that have a name, or whose classes have it.</summary>
    public static List<string> FindTypes(string name, IServiceProvider services)
    {
        var resolver = services.GetService<GrainTypeResolver>();
        return (services.GetService<IOptions<GrainTypeOptions>>()?.Value.Classes ?? [])
            .Where(_ => resolver is not null)
            .Select(one => (Class: one, Type: NameOf(resolver!.GetGrainType(one))))
            .Where(one => new[] { one.Type, one.Class.Name.Split('`')[0], one.Class.FullName }
                .Contains(name, StringComparer.OrdinalIgnoreCase))
            .Select(static one => one.Type).ToList();
    }

    /// <summary>Reads what a state's register contains.</summary>
    public (T? State, bool Exists, int Version) Open<T>(GrainStateKey key, Snapshot found, object owner)
    {
        var record = found.Exists ? GrainStateRecord.Decode(key, found.Payload) : default;
        if (found.Exists && !record.Cleared)
        {
            return (Read<T>(record, owner), true, record.Version);
        }

        Forget(owner);
        return (default, false, record.Version);
    }

    /// <param name="record">A record that is not cleared.</param>
    /// <param name="owner">The grain's state object; null if the state will not be written.</param>
    /// <exception cref="InvalidDataException">This build does not know the version, or an upgrade fails.</exception>
    public T? Read<T>(GrainStateRecord record, object? owner)
    {
        var own = RequireClass<T>();
        if (record.Version != own.Version)
        {
            if (owner is not null && Versions.ChooseWritten(typeof(T), record.Version) > record.Version)
            {
                _readBack.NoteUpgrade(owner, record);
            }

            return Versions.FindRefusal(typeof(T), record.Version) is { } refusal
                ? throw new InvalidDataException(refusal)
                : (T?)Versions.UpgradeTo(typeof(T)).Read(this, record, owner);
        }

        if (!record.IsBinary && own.Renaming is { } renaming)
        {
            record = record with { Payload = renaming.ToPresent(record.Payload) };
        }

        return record.IsBinary ? ReadBinary<T>(record, owner) : ReadUsual<T>(record, owner);
    }

    /// <summary>Returns the stored members that the writes of a state keep; null if there are none.</summary>
    public UnknownMembers? UnknownOf(object owner) =>
        _jsonOwners.KeptBy(owner)?.Unknown ?? _binaryOwners.KeptBy(owner)?.Unknown;

    /// <summary>Notes that the next write of a state has nothing to keep.</summary>
    public void Forget(object? owner)
    {
        if (owner is null)
        {
            return;
        }

        _jsonOwners.Remember(owner, kept: null);
        if (_binary.IsValueCreated)
        {
            _binaryOwners.Forget(owner);
        }
    }

    /// <summary>
    /// True if a write must first read the stored record, to learn which members it has to keep. A grain that Orleans
    /// has migrated arrives with its state, and without a read.
    /// </summary>
    public bool MustReadFirst<T>(IGrainState<T> owner, GrainType type) => owner.ETag is not null
        && (IsBinary(type)
            ? !_binaryOwners.Contains(owner)
            : !_jsonOwners.Contains(owner) && !_binaryOwners.Contains(owner)
                && ((owner is GrainState<T> && Usual is DefaultJson)
                    || _jsonOwners.MayMissMembers(owner) || _binaryOwners.MayMissMembers(owner)));

    /// <summary>Returns the version that the next write of a state stores.</summary>
    public int ChooseVersion<T>(IGrainState<T> owner) => StateClass.Of<T>().IsFirst
        ? GrainStateRecord.FirstVersion
        : Versions.ChooseWritten(typeof(T), VersionedETag.StoredVersionOf(owner.ETag));

    /// <summary>Returns the value for a state's register. It usually completes at once.</summary>
    /// <exception cref="ArgumentException">The state would lose a member.</exception>
    public async ValueTask<byte[]> WriteAsync<T>(
        IGrainState<T> owner, string stateName, GrainId grain, string? fullName, CancellationToken stop)
    {
        var parts = _parts.Value;
        var write = new StateWrite(owner, ChooseVersion(owner), IsBinary(grain.Type));
        GrainStateRecord record;
        try
        {
            record = Write(owner.State, write) with { FullName = fullName };
            ReadBack(owner, write, record);
        }
        catch (InvalidDataException loss)
        {
            throw new ArgumentException(
                $"The state '{stateName}' of grain {grain} was not written. {loss.Message}", loss);
        }

        if (record.IsBinary && !_binaryOwners.Contains(owner))
        {
            _binaryOwners.Remember(owner, kept: null);
        }
        else if (owner.ETag is null && !record.IsBinary && !_jsonOwners.Contains(owner))
        {
            _jsonOwners.Remember(owner, kept: null);
        }

        _reports.AfterWrite(UnknownOf(owner));

        // A state above a limit stays unpacked, and is then refused. So no limit depends on how well it packs.
        return record.Encode(packs: parts is { Packs: true } && record.Length <= parts.ValueBytesMax
            && (record.Length <= LargeValues.InlineBytes || await parts.FindRefusalAsync(stop) is null));
    }

    /// <exception cref="InvalidDataException">The state would lose a member.</exception>
    public GrainStateRecord Write<T>(T? state, StateWrite write)
    {
        var own = RequireClass<T>();
        if (state?.GetType() is { } actual && actual != typeof(T)
            && StateClass.Of(actual) is { IsDeclared: true } derived && derived.Version != own.Version)
        {
            throw new InvalidDataException(
                $"It is a {actual.Name} of version {derived.Version}, but would be stored as a {typeof(T).Name} of " +
                $"version {own.Version}. Only the [StateVersion] of the declared class counts.");
        }

        if (write.Version != own.Version)
        {
            return WriteDowngraded(state, write);
        }

        var record = write.IsBinary ? WriteBinary(state, write.Owner) : WriteUsual(state, write.Owner);
        return record with { Version = own.Version };
    }

    private static StateClass RequireClass<T>() => StateClass.Of<T>() is var own && own.Problem is null
        ? own
        : throw new InvalidDataException(own.Problem);

    /// <summary>A generic grain type has the same setting for all its arguments.</summary>
    private static string NameOf(GrainType type) => ScannedState.NameOf(type.ToString());

    private List<string> Resolve(string name, IServiceProvider services)
    {
        var found = FindTypes(name, services);
        if (found is [])
        {
            LogUnknownType(name);
        }

        return found is [] ? [name] : found;
    }

    private bool IsBinary(GrainType type) => _byType.Count == 0
        ? _options.Serializer == StateSerializer.Binary
        : _isBinary.GetOrAdd(
            type,
            static (type, codec) =>
                codec._byType.GetValueOrDefault(NameOf(type), codec._options.Serializer) == StateSerializer.Binary,
            this);

    /// <summary>A write that raises a version must not replace a sound state by a wrong one (rule V4).</summary>
    private void ReadBack<T>(IGrainState<T> owner, StateWrite write, GrainStateRecord record)
    {
        var raises = owner.RecordExists && write.Version > GrainStateRecord.FirstVersion
            && write.Version > VersionedETag.StoredVersionOf(owner.ETag);
        if (owner is RehearsedState<T> rehearsed)
        {
            (rehearsed.Loss, rehearsed.Raises) = (_readBack.FindLoss(this, owner.State, write, record), raises);
        }
        else if (raises)
        {
            _readBack.RequireSame(this, owner.State, write, record);
        }

        if (!record.IsBinary && Usual is not DefaultJson && owner is not RehearsedState<T>)
        {
            _readBack.RequireReadable(this, owner.State, record);
        }
    }

    /// <summary>The next read must give what it would give without the downgrade (rule V2).</summary>
    private GrainStateRecord WriteDowngraded<T>(T? state, StateWrite write)
    {
        var step = Versions.UpgradeTo(typeof(T));
        var record = step.Write(this, state, write);
        var back = Read<T>(record, owner: null);
        if (state is null || StateGraph.FindDifference(state, back) is null)
        {
            return record;
        }

        // A field that the new version does not store either, such as a cache, is no loss.
        var trial = write with { Owner = new(), Version = StateClass.Of<T>().Version };
        var kept = Read<T>(Write(state, trial), owner: null)!;
        if (StateGraph.FindDifference(kept, back) is not null
            && StateGraph.FindDifference(state, back, StateGraph.FindDifferences(state, kept)) is { } loss)
        {
            throw new InvalidDataException(
                $"The downgrade to {step.From.Name} and the upgrade back would lose data. {loss} Correct them, or " +
                $"remove the downgrade once all silos read {typeof(T).Name}.");
        }

        return record;
    }

    private T? ReadUsual<T>(GrainStateRecord record, object? owner)
    {
        var (state, carried) = Usual is DefaultJson json
            ? json.Read<T>(record.Payload, isWritten: owner is not null)
            : (SubscriptionJson.Deserialize<T>(Usual, record.Payload), null);
        Forget(owner);
        if (carried is not null)
        {
            _jsonOwners.Remember(owner!, carried);
            _reports.AfterRead(carried.Unknown);
        }

        return state;
    }

    private T? ReadBinary<T>(GrainStateRecord record, object? owner)
    {
        var (state, kept) = _binary.Value.Read<T>(record);
        _reports.AfterRead(kept?.Unknown);
        if (owner is not null)
        {
            _jsonOwners.Forget(owner);
            _binaryOwners.Remember(owner, kept);
        }

        return state;
    }

    private GrainStateRecord WriteBinary<T>(T? state, object owner)
    {
        _jsonOwners.KeptBy(owner)?.Unknown.RequireEmpty("it uses the Binary serializer");
        return _binary.Value.Write(state, fullName: null, _binaryOwners.KeptBy(owner));
    }

    /// <summary>The binary serializer may keep more than the usual one. So the way back is checked too.</summary>
    private GrainStateRecord WriteUsual<T>(T? state, object owner)
    {
        if (_binary.IsValueCreated && _binaryOwners.Contains(owner))
        {
            _binaryOwners.KeptBy(owner)?.Unknown.RequireEmpty("it uses the Default serializer");
            if (_binary.Value.FindLossOnWayBack(state) is { } loss)
            {
                throw new InvalidDataException(
                    $"The Default serializer would lose data that the binary one keeps. {loss} Make it keep that, " +
                    "for example with [JsonProperty], or keep this grain type on Binary.");
            }

            Forget(owner);
        }

        var payload = Usual is DefaultJson json
            ? json.Write(state, _jsonOwners.KeptBy(owner))
            : Usual.Serialize(state).ToMemory();
        return new(Cleared: false, FullName: null, StateClass.Of<T>().Renaming?.ToStored(payload) ?? payload);
    }

    [LoggerMessage(4005, LogLevel.Warning,
        "BinaryGrainTypes or DefaultGrainTypes names '{Name}', but this silo has no grain of that type or class.")]
    private partial void LogUnknownType(string name);
}
