using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>Turns the states of one storage into records and back. It chooses the serializer and the packing.</summary>
internal sealed partial class StateCodec
{
    private readonly ConcurrentDictionary<GrainType, bool> _isBinary = [];

    /// <summary>The state objects whose record is binary.</summary>
    private readonly ConditionalWeakTable<object, object?> _binaryOwners = [];

    private readonly CasPaxosGrainStorageOptions _options;
    private readonly Dictionary<string, StateSerializer> _byType = new(StringComparer.OrdinalIgnoreCase);
    private readonly Lazy<BinaryStates> _binary;
    private readonly Lazy<PartStore?> _parts;
    private readonly ILogger _logger;
    private int _hasToldOfOldSilo;

    public StateCodec(CasPaxosGrainStorageOptions options, IRegisterClient registers, IServiceProvider services)
    {
        (_options, _logger) = (options, services.GetRequiredService<ILogger<StateCodec>>());
        _binary = new(() => new BinaryStates(options.GrainStorageSerializer, services));
        _parts = new(() => PartStore.Find(registers));
        Choose(options.BinaryGrainTypes, StateSerializer.Binary);
        Choose(options.DefaultGrainTypes, StateSerializer.Default);

        void Choose(IList<string> names, StateSerializer serializer) => names
            .SelectMany(name => Resolve(name.Trim(), services)).ToList().ForEach(type => _byType[type] = serializer);
    }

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

    /// <param name="record">A record that is not cleared.</param>
    /// <param name="owner">The grain's state object; null if the state will not be written.</param>
    public T? Read<T>(GrainStateRecord record, object? owner)
    {
        if (record.IsBinary && owner is not null)
        {
            _binaryOwners.AddOrUpdate(owner, null);
        }

        return (record.IsBinary ? _binary.Value.Reader : _options.GrainStorageSerializer)
            .Deserialize<T>(record.Payload);
    }

    /// <summary>Returns the value for a state's register. It usually completes at once.</summary>
    /// <exception cref="ArgumentException">The state would lose a member.</exception>
    public async ValueTask<byte[]> WriteAsync<T>(
        IGrainState<T> owner, string stateName, GrainId grain, string? fullName, CancellationToken stop)
    {
        var (parts, wantsBinary) = (_parts.Value, IsBinary(grain.Type));
        var isBinary = wantsBinary && (parts?.Formats is not { } gate || await gate.IsOpenAsync(stop));
        GrainStateRecord record;
        try
        {
            record = isBinary ? _binary.Value.Write(owner.State, fullName) : WriteUsual(owner, fullName, wantsBinary);
        }
        catch (InvalidDataException loss)
        {
            throw new ArgumentException(
                $"The state '{stateName}' of grain {grain} was not written. {loss.Message}", loss);
        }

        // A state above a limit stays unpacked, and is then refused. So no limit depends on how well it packs.
        return record.Encode(packs: parts is { Formats.MayPack: true } && record.Length <= parts.ValueBytesMax
            && (record.Length <= LargeValues.InlineBytes || await parts.FindRefusalAsync(stop) is null));
    }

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

    /// <summary>
    /// The binary serializer keeps private members, which JSON does not. So the way back is checked too.
    /// </summary>
    private GrainStateRecord WriteUsual<T>(IGrainState<T> owner, string? fullName, bool wantsBinary)
    {
        if (wantsBinary && Interlocked.Exchange(ref _hasToldOfOldSilo, 1) == 0)
        {
            LogOldSilo();
        }

        if (wantsBinary || (_binary.IsValueCreated && _binaryOwners.TryGetValue(owner, out _)))
        {
            if (_binary.Value.FindLossOnWayBack(owner.State) is { } loss)
            {
                throw new InvalidDataException(
                    $"The Default serializer would lose data that the binary one keeps. {loss} Make it keep that, " +
                    "for example with [JsonProperty], or " +
                    (wantsBinary ? "finish the upgrade of all silos." : "keep this grain type on Binary."));
            }

            _binaryOwners.Remove(owner);
        }

        return new(Cleared: false, fullName, _options.GrainStorageSerializer.Serialize(owner.State).ToMemory());
    }

    [LoggerMessage(4005, LogLevel.Warning,
        "BinaryGrainTypes or DefaultGrainTypes names '{Name}', but this silo has no grain of that type or class.")]
    private partial void LogUnknownType(string name);

    [LoggerMessage(4006, LogLevel.Warning,
        "States get the Default serializer instead of the binary one, until all silos have release 0.4 or later.")]
    private partial void LogOldSilo();
}
