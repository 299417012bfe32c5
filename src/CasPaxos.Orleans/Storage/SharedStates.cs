using System.Collections.Concurrent;
using System.Text;
using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Notices a grain that keeps states of the same name in two storages. A key does not contain the name of its storage,
/// so both are one register. That works while only one of them is written, so only the second writer is refused.
/// </summary>
/// <remarks>
/// Only an activation shows this. Storages of tenants have the same grain types and state names, but other grains.
/// </remarks>
internal sealed partial class SharedStates(IServiceProvider services, ILogger<SharedStates> logger)
{
    private const int ReportsMax = 100;
    private const string WriterSuffix = "#caspaxos-writer";

    /// <summary>Creating it would create the messaging, which must wait until the storages are made.</summary>
    private readonly Lazy<IGrainContextAccessor?> _contexts = new(services.GetService<IGrainContextAccessor>);
    private readonly ConcurrentDictionary<(string ServiceId, string Prefix), KeySpace> _spaces = [];
    private readonly ConcurrentDictionary<(GrainType, string), bool> _reported = [];

    /// <summary>Returns what a storage tells its calls.</summary>
    public Storage Add(string name, string serviceId, CasPaxosGrainStorageOptions options, IRegisterClient registers)
    {
        var space = _spaces.GetOrAdd((serviceId, options.KeyPrefix), _ => new(name));
        if (space.FirstStorage != name)
        {
            space.HasSeveral = true;
        }

        return new(this, space, name, serviceId, options, registers);
    }

    private void Report(GrainId grain, string stateName, string cause)
    {
        var key = (grain.Type, stateName);
        if (!_reported.ContainsKey(key) && _reported.Count < ReportsMax && _reported.TryAdd(key, true))
        {
            LogShared(grain.Type, stateName, cause);
        }
    }

    [LoggerMessage(4018, LogLevel.Error,
        "Grains of the type {Type} have two states '{State}' that are stored as one. Each reads what the other has " +
        "written, and only the first that writes can change it. {Cause}")]
    private partial void LogShared(GrainType type, string state, string cause);

    /// <summary>One storage of the silo.</summary>
    internal sealed class Storage(
        SharedStates silo,
        KeySpace space,
        string name,
        string serviceId,
        CasPaxosGrainStorageOptions options,
        IRegisterClient registers)
    {
        private KeySpace Space => space;

        private string Name => name;

        private IRegisterClient Registers => registers;

        private Guid? ClusterId => registers.Find<HostedRegisters>() is { IsOpen: true } hosted
            ? hosted.Client.Configuration.ClusterId
            : null;

        /// <summary>Notes that the current activation uses a state, and logs once if it is shared.</summary>
        /// <returns>The cause and the remedy if it uses that register through another storage too; or null.</returns>
        public string? Use(GrainId grain, string stateName)
        {
            if (!space.HasSeveral || silo._contexts.Value?.GrainContext is not { } own || own.GrainId != grain)
            {
                return null;
            }

            if (own.GetComponent<UsedStates>() is not { } used)
            {
                own.SetComponent(used = []);
            }

            var (isKnown, other) = (false, default(Storage));
            foreach (var (storage, state) in used)
            {
                if (state == stateName && storage.Space == space)
                {
                    isKnown |= storage.Name == name;
                    other ??= storage.Name != name && HasSameCluster(storage) ? storage : null;
                }
            }

            if (!isKnown)
            {
                used.Add((this, stateName));
            }

            return other is null ? null : Explain(other, grain, stateName);
        }

        /// <summary>
        /// Returns if this storage may change a state that <see cref="Use"/> has found to be shared. The ETag does not
        /// protect it, since each activation reads it through both. So a register beside it names its first writer.
        /// </summary>
        /// <exception cref="InconsistentStateException">Another storage of the activation writes it.</exception>
        public async Task RequireWriterAsync(GrainId grain, string stateName, string? held, CancellationToken stop)
        {
            // A move copies a state when it is read, through either storage. A copy never replaces a register.
            var used = silo._contexts.Value!.GrainContext.GetComponent<UsedStates>()!;
            if (used.Written.Contains((this, stateName))
                || (held is null && options.MovePhase is MovePhase.Prepare or MovePhase.Move))
            {
                return;
            }

            var others = used.Where(one => one.State == stateName && one.Storage.Space == space)
                .Select(static one => one.Storage).Where(one => one.Name != name && HasSameCluster(one)).ToList();
            try
            {
                var key = GrainStateKey.Of(options.KeyPrefix, serviceId, grain, stateName + WriterSuffix);
                if (await ClaimAsync(key, others, stop) is { } writer)
                {
                    throw new InconsistentStateException(
                        $"The state '{stateName}' of grain {grain} cannot be changed by storage '{name}', because " +
                        $"storage '{writer.Name}' writes it. Nothing was changed. {Explain(writer, grain, stateName)}");
                }
            }
            catch (Exception failure) when (Outages.IsOutage(failure))
            {
                throw new GrainStateUnavailableException(
                    $"The state '{stateName}' of grain {grain} cannot be changed now. {failure.Message}");
            }

            used.Written.Add((this, stateName));
        }

        /// <summary>
        /// Names this storage as the writer, in place of none or of one that the grain does not use. The register looks
        /// like a cleared state, so that tools skip it, and forgetting the grain deletes it.
        /// </summary>
        /// <returns>The other storage that is the writer; null if this one is.</returns>
        private async Task<Storage?> ClaimAsync(GrainStateKey key, List<Storage> others, CancellationToken stop)
        {
            var own = new GrainStateRecord(Cleared: true, key.FullName, Encoding.UTF8.GetBytes(name)).Encode();
            while (true)
            {
                var seen = await registers.ReadAsync(key.Register, options.TimeLimit, stop);
                var (etag, value, _) = LargeValues.Open(key.Register, seen);
                var writer = etag.IsAbsent
                    ? null
                    : Encoding.UTF8.GetString(GrainStateRecord.Decode(key, value).Payload.Span);
                var other = others.Find(one => one.Name == writer);
                var claim = new Change.CompareAndSwap(seen.ETag, own);
                if (writer == name || other is not null
                    || await registers.DecideAsync(key.Register, claim, options.TimeLimit, stop) is not Outcome.Refused)
                {
                    return other;
                }
            }
        }

        private string Explain(Storage other, GrainId grain, string stateName)
        {
            var cause = $"The storages '{other.Name}' and '{name}' keep this state under the same key, because they " +
                "have the same KeyPrefix and cluster. Give one of the states another name, or one of the storages " +
                "another KeyPrefix. What is stored stays under the present name and prefix.";
            silo.Report(grain, stateName, cause);
            return cause;
        }

        private bool HasSameCluster(Storage other) =>
            other.Registers == registers || (ClusterId is { } own && own == other.ClusterId);
    }

    /// <summary>The storages with one service id and key prefix. With only one, a call costs nothing.</summary>
    internal sealed class KeySpace(string firstStorage)
    {
        public string FirstStorage => firstStorage;

        public bool HasSeveral { get; set; }
    }

    /// <summary>A component of an activation, so only its scheduler uses it.</summary>
    private sealed class UsedStates : List<(Storage Storage, string State)>
    {
        /// <summary>The shared states whose writer is known to be this storage.</summary>
        public HashSet<(Storage Storage, string State)> Written => field ??= [];
    }
}
