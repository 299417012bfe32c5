using System.Collections.Concurrent;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>An old storage that deletes cleared states, so that it has no ETag for them.</summary>
internal sealed class OldStorage : IGrainStorage
{
    private readonly Dictionary<(string, GrainId), (string ETag, BinaryData Bytes)> _rows = [];
    private readonly ConcurrentDictionary<string, Func<Task>> _once = [];
    private int _etags;

    /// <summary>Runs before and after every call; "before read", "after change" and so on.</summary>
    public Func<string, Task> Always { get; set; } = static _ => Task.CompletedTask;

    /// <summary>False for a provider that sets only the state when it reads, and ignores ETags.</summary>
    public bool IsComplete { get; set; } = true;

    /// <summary>Its serializer. A move cannot see it, as with a provider that serializes by itself.</summary>
    public Func<IGrainStorageSerializer> Serializer { get; set; } = static () => Storages.Serializer;

    /// <summary>Lets a move see the serializer, as Orleans' providers do.</summary>
    public IGrainStorageSerializer? Shown { get; set; }

    /// <summary>Lets something happen in the middle of the next call.</summary>
    public void Once(string moment, Func<Task> action) => _once[moment] = action;

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        RunAsync("read", () =>
        {
            var exists = _rows.TryGetValue((stateName, grainId), out var row);
            grainState.State = exists ? Serializer().Deserialize<T>(row.Bytes) : Activator.CreateInstance<T>();
            if (IsComplete)
            {
                (grainState.RecordExists, grainState.ETag) = (exists, row.ETag);
            }
        });

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        RunAsync("change", () =>
        {
            Expect(stateName, grainId, grainState.ETag);
            (grainState.ETag, grainState.RecordExists) = ($"{++_etags}", true);
            _rows[(stateName, grainId)] = (grainState.ETag, Serializer().Serialize(grainState.State));
        });

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        RunAsync("change", () =>
        {
            Expect(stateName, grainId, grainState.ETag);
            _rows.Remove((stateName, grainId));
            (grainState.ETag, grainState.RecordExists, grainState.State) = (null, false, Activator.CreateInstance<T>());
        });

    private void Expect(string stateName, GrainId grainId, string? etag)
    {
        if (IsComplete && _rows.GetValueOrDefault((stateName, grainId)).ETag != etag)
        {
            throw new InconsistentStateException("The source has another ETag.");
        }
    }

    private async Task RunAsync(string call, Action work)
    {
        await PassAsync($"before {call}");
        lock (_rows)
        {
            work();
        }

        await PassAsync($"after {call}");
    }

    private Task PassAsync(string moment) => _once.TryRemove(moment, out var action) ? action() : Always(moment);
}

/// <summary>Silos without Orleans that share a source, registers in memory, and a list of members.</summary>
internal sealed class MoveCluster : IDisposable
{
    private readonly ServiceProvider _services;
    private readonly ConcurrentDictionary<string, MoveSilo?> _live = [];
    private HashSet<string>? _frozen;
    private int _silos;

    public MoveCluster(ILoggerProvider? log = null) => _services = new ServiceCollection().AddSerializer()
        .AddLogging(logging => logging.AddProvider(log ?? NullLoggerProvider.Instance))
        .AddKeyedSingleton<IGrainStorage>("old", Old).BuildServiceProvider();

    public OldStorage Old { get; } = new();

    public MemoryCluster Registers { get; } = new();

    /// <summary>Adds a member that knows only the source, and returns its address.</summary>
    public string JoinAsOld()
    {
        var address = $"silo-{Interlocked.Increment(ref _silos)}";
        _live[address] = null;
        return address;
    }

    /// <summary>Adds a member whose start is not complete.</summary>
    public MoveSilo Join(
        MovePhase phase,
        Action<CasPaxosGrainStorageOptions>? configure = null,
        IRegisterClient? registers = null,
        string name = "test")
    {
        var options = new CasPaxosGrainStorageOptions
        {
            GrainStorageSerializer = Storages.Serializer,
            Timeout = Storages.Ample,
            StartTimeout = TimeSpan.Zero,
            DeleteStateOnClear = true,
            MovePhase = phase,
            MoveFrom = "old",
        };
        configure?.Invoke(options);
        var (address, client) = (JoinAsOld(), Registers.Client());
        var parts = new StorageParts(
            name, Storages.ServiceName, options, registers ?? client, new Members(this, address), _services);
        return _live[address] = new MoveSilo(address, client, parts);
    }

    public async Task<MoveSilo> StartAsync(MovePhase phase, Action<CasPaxosGrainStorageOptions>? configure = null)
    {
        var silo = Join(phase, configure);
        try
        {
            await silo.Parts.Watch.StartAsync(default);
            await silo.Parts.Watch.StopAsync(default); // The tests decide when a silo looks at the record.
            return silo;
        }
        catch
        {
            Leave(silo.Address);
            throw;
        }
    }

    /// <summary>Replaces all silos by one in each phase, up to the given one.</summary>
    public async Task<MoveSilo> RollAsync(params MovePhase[] phases)
    {
        MoveSilo? silo = null;
        foreach (var phase in phases)
        {
            _live.Clear();
            silo = await StartAsync(phase);
        }

        return silo!;
    }

    /// <summary>Makes the storage of a silo again, with a type that may be a mutant of its parts.</summary>
    public async Task<IGrainStorage> RebuildAsync(MoveSilo silo, Type type)
    {
        var members = new Members(this, silo.Address);
        var parts = (SiloMove)Activator.CreateInstance(
            type, "test", Storages.ServiceName, silo.Parts.Options, silo.Client, members, _services)!;
        await parts.Watch.StartAsync(default);
        await parts.Watch.StopAsync(default);
        return (IGrainStorage)type.GetProperty(nameof(StorageParts.Storage))!.GetValue(parts)!;
    }

    /// <summary>Lets the silos see the present members until one of them refreshes its membership.</summary>
    public void FreezeMembership() => _frozen = _live.Keys.ToHashSet();

    public void Leave(string address) => _live.TryRemove(address, out _);

    public void LeaveAll() => _live.Clear();

    public void Dispose() => _services.Dispose();

    private sealed class Members(MoveCluster cluster, string address) : IMoveMembers
    {
        public string Self => address;

        public IReadOnlySet<string> Live => cluster._frozen ?? cluster._live.Keys.ToHashSet();

        public Task RefreshAsync(CancellationToken cancellationToken) => Task.FromResult(cluster._frozen = null);
    }
}

internal sealed record MoveSilo(string Address, RegisterClient Client, StorageParts Parts)
{
    public IGrainStorage Storage => Parts.Storage;

    public GrainStateLister Lister => new(_ => Parts, static _ => throw new NotSupportedException());

    public Task<GrainStateCopyResult> CopyAsync(params GrainId[] grains) =>
        new GrainStateMover(_ => Parts, NullLogger.Instance)
            .CopyAsync<TestState>("job", "state", grains.ToAsyncEnumerable());

    /// <summary>Runs a job without grains, and confirms as an operator that the source is empty.</summary>
    public async Task CopyNothingAsync()
    {
        await CopyAsync();
        await ConfirmEmptyAsync();
    }

    public Task ConfirmEmptyAsync() =>
        Parts.Gate.UpdateAsync(static record => EmptyJobs.Confirm(record, "job", default), default);

    public async Task<MoveRecord> RecordAsync() => (await Parts.Gate.UpdateAsync(static record => record, default))!;
}

internal static class StoredTexts
{
    /// <summary>Reads a state as a new activation does; null if there is none.</summary>
    public static async Task<string?> TextAsync(this IGrainStorage storage, GrainId grain) =>
        await storage.ActivateAsync(grain) is { RecordExists: true } state ? state.State!.Text : null;

    /// <summary>Writes a state as a new activation does, or clears it for null.</summary>
    public static async Task<GrainId> SetAsync(this IGrainStorage storage, GrainId grain, string? text)
    {
        var state = await storage.ActivateAsync(grain);
        await (text is null ? storage.ClearAsync(grain, state) : storage.WriteAsync(grain, state, text));
        return grain;
    }
}
