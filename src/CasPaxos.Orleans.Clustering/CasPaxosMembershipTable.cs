using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Failover;
using CasPaxos.Registers;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>
/// Orleans' membership table in registers. One register contains the table, and is changed by compare-and-swap. The
/// heartbeat of each silo has a register of its own, since heartbeats are frequent and must not conflict with the table
/// or with each other.
/// </summary>
/// <remarks>
/// The costs do not depend on the number of silos. A change of the table takes one round trip and one commit at each
/// database if this silo made the previous change, and otherwise two of each. It takes one more round trip if this silo
/// has not seen the previous change. A heartbeat takes one round trip and one commit. To read everything takes two
/// round trips and no commit: first the table, then all heartbeats together.
/// </remarks>
/// <param name="registers">Registers that work before the silo has joined.</param>
/// <param name="cluster">The Orleans cluster.</param>
/// <param name="timeout">The longest time for an operation on a register.</param>
/// <param name="logger">Gets entries about invalid tables.</param>
/// <param name="silo">This silo; null for none.</param>
internal partial class CasPaxosMembershipTable(
    IRegisterClient registers, ClusterOptions cluster, TimeLimit timeout, ILogger logger, SiloAddress? silo = null)
    : IMembershipTable
{
    private readonly MembershipKeys _keys = new(cluster);
    private readonly FutureTimes? _future = silo is null ? null : new(silo, registers.Time);
    private readonly SiloAddress? _local = silo;
    private SiloAddress? _self = silo;
    private MembershipRecord _seen = MembershipRecord.Empty;
    private int? _restored;

    /// <summary>
    /// True if this silo uses Orleans' own grain directory, false if it uses that in registers. It joins only silos
    /// with the same. Null if the application looks after this.
    /// </summary>
    public bool? UsesOrleansDirectory { get; set; }

    /// <summary>Decides about evictions, and writes them. Null outside of silos.</summary>
    public Func<Eviction, CancellationToken, Task<bool>>? Guard { get; init; }

    /// <summary>The number of this silo's zone, by which clients choose their gateways; 0 for none.</summary>
    public int Zone { get; init; }

    /// <summary>Nothing needs to be created.</summary>
    public Task InitializeMembershipTableAsync(
        bool tryInitTableVersion, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken = default)
    {
        var (table, etag) = await ReadTableAsync(cancellationToken);
        while (_future?.RemovePredecessors(table) is { } kept)
        {
            var swap = new Change.CompareAndSwap(etag, kept.Encode());
            if (await registers.DecideAsync(_keys.Table, swap, timeout, cancellationToken) is Outcome.Applied)
            {
                LogPredecessors(table.Rows.Length - kept.Rows.Length);
            }

            (table, etag) = await ReadTableAsync(cancellationToken);
        }

        var entries = await Task.WhenAll(table.Rows.Select(row => ToEntryAsync(row, cancellationToken)));
        _future?.Correct(entries.Select(static entry => entry.Item1));
        return new MembershipTableData([.. entries], new TableVersion(table.Version, etag.ToString()));
    }

    /// <summary>Returns the stored table; null if the cluster has none yet.</summary>
    public async Task<MembershipRecord?> ReadRecordAsync(CancellationToken cancellationToken) =>
        await ReadTableAsync(cancellationToken) is var (table, etag) && etag.IsAbsent ? null : table;

    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken = default)
    {
        var (table, etag) = await ReadTableAsync(cancellationToken);
        var version = new TableVersion(table.Version, etag.ToString());
        return table.Find(key) is { } row
            ? new MembershipTableData(await ToEntryAsync(row, cancellationToken), version)
            : new MembershipTableData(version);
    }

    /// <remarks>After a restore, the version jumps above those of the old cluster.</remarks>
    public async Task<bool> InsertRowAsync(
        MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken = default)
    {
        // Orleans evicts a silo that is still joining MaxJoinAttemptTime after its start. But this one may have waited
        // far longer for a quorum, an init or a restore. The entry itself changes, because Orleans gossips it.
        if (entry.SiloAddress.Equals(_self) && entry.StartTime < entry.IAmAliveTime)
        {
            entry.StartTime = entry.IAmAliveTime;
        }

        entry.FaultZone = Zone != 0 && entry.SiloAddress.Equals(_self) ? Zone : entry.FaultZone;
        _restored ??= RestoredMembership.VersionOf(
            (await registers.ReadAsync(RestoredMembership.Key, timeout, cancellationToken)).Payload);
        var version = Math.Max(tableVersion.Version, _restored.Value + 1);
        return await TryChangeAsync(
            tableVersion,
            table => table.Find(entry.SiloAddress) is null ? Admit(table, entry).Insert(entry, version) : null,
            cancellationToken);
    }

    public async Task<bool> UpdateRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken = default)
    {
        if (Guard is not { } guard || entry.Status != SiloStatus.Dead || entry.SiloAddress.Equals(_local))
        {
            return await WriteRowAsync(entry, etag, tableVersion, cancellationToken);
        }

        var eviction = new Eviction(entry, etag, tableVersion, Eviction.CauseOf(entry));
        if (await guard(eviction, cancellationToken))
        {
            return true;
        }

        await PredecessorEviction.RepeatAsync(this, _local, eviction, guard, cancellationToken);
        return false; // The caller's version was not written, so it must not build on its copy of the table.
    }

    /// <summary>Changes a row without the guard.</summary>
    public async Task<bool> WriteRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken)
    {
        if (entry.Status == SiloStatus.Dead && entry.SiloAddress.Equals(_self))
        {
            _self = null; // It declares itself dead, and may be the last silo.
        }

        // The row records the latest heartbeat that it includes. Later ones count separately.
        var alive = await ReadAliveAsync(entry.SiloAddress, Decisions.ReadSeenAsync, cancellationToken);
        return await TryChangeAsync(
            tableVersion,
            table => table.Find(entry.SiloAddress) is { } row && row.ETag == etag
                ? table.Update(row, entry, tableVersion.Version, alive.ETag.Version)
                : null,
            cancellationToken);
    }

    /// <summary>
    /// Writes a heartbeat unconditionally. The table contains it only after the next change of the silo's row.
    /// </summary>
    public Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken = default) =>
        registers.DecideAsync(
            _keys.AliveOf(entry.SiloAddress),
            new Change.Put(HeartbeatFormat.Encode(entry.IAmAliveTime)),
            timeout,
            cancellationToken);

    /// <summary>
    /// Asks each active silo for a heartbeat within its next period. Whoever takes silence for death must request
    /// heartbeats before each check. The request is stored as the heartbeat of no silo, so the cleanup removes it.
    /// </summary>
    public Task RequestHeartbeatsAsync(CancellationToken cancellationToken) => UpdateIAmAliveAsync(
        new MembershipEntry { SiloAddress = SiloAddress.Zero, IAmAliveTime = DateTime.UtcNow }, cancellationToken);

    /// <summary>Returns a value that changes with each <see cref="RequestHeartbeatsAsync"/>.</summary>
    public Task<ETag> ReadHeartbeatRequestAsync(CancellationToken stop) => ReadBeatAsync(SiloAddress.Zero, stop);

    public async Task<ETag> ReadBeatAsync(SiloAddress address, CancellationToken cancellationToken) =>
        (await registers.ReadAsync(_keys.AliveOf(address), timeout, cancellationToken)).ETag;

    /// <summary>
    /// Removes dead silos without a heartbeat or a vote against them since the given time. Silos in any other state
    /// stay, however old their rows are: they may be joining or leaving, and only Orleans declares them dead. As with
    /// other providers, the version does not change, since no silo needs to react.
    /// </summary>
    public async Task CleanupDefunctSiloEntriesAsync(
        DateTimeOffset beforeDate, CancellationToken cancellationToken = default)
    {
        // List the heartbeats before the table is read. A silo is in the table before its first heartbeat, so a listed
        // silo that is missing in the table has been removed.
        var listed = await ListAliveAsync(_keys, cancellationToken);
        var (table, etag) = await ReadTableAsync(cancellationToken);
        while (true)
        {
            var defunct = await FindDefunctAsync(table, beforeDate, cancellationToken);
            if (defunct.Count == 0)
            {
                break;
            }

            var kept = table with { Rows = table.Rows.RemoveAll(defunct.Contains) };
            var outcome = await registers.DecideAsync(
                _keys.Table, new Change.CompareAndSwap(etag, kept.Encode()), timeout, cancellationToken);
            if (outcome is Outcome.Applied)
            {
                LogCleaned(defunct.Count, kept.Rows.Length);
                table = kept;
                break;
            }

            (table, etag) = ReadTable(((Outcome.Refused)outcome).Current, table, _self);
        }

        var silos = table.Rows.Select(row => row.Silo).ToHashSet();
        await RemoveAsync(listed.Where(key => !silos.Contains(_keys.SiloOf(key))), cancellationToken);
    }

    public async Task DeleteMembershipTableEntriesAsync(
        string clusterId, CancellationToken cancellationToken = default)
    {
        var keys = new MembershipKeys(cluster.ServiceId, clusterId);
        if (keys.Table == _keys.Table)
        {
            (_self, _seen) = (null, MembershipRecord.Empty);
        }

        await registers.RemoveAsync(keys.Table, timeout, cancellationToken);
        await RemoveAsync(await ListAliveAsync(keys, cancellationToken), cancellationToken);
    }

    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        InitializeMembershipTableAsync(tryInitTableVersion);

    public Task<MembershipTableData> ReadAll() => ReadAllAsync();

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadRowAsync(key);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        InsertRowAsync(entry, tableVersion);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion);

    public Task UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => CleanupDefunctSiloEntriesAsync(beforeDate);

    public Task DeleteMembershipTableEntries(string clusterId) => DeleteMembershipTableEntriesAsync(clusterId);

    /// <summary>Part of the compare-and-swap that inserts a silo, so two directories are never admitted.</summary>
    private MembershipRecord Admit(MembershipRecord table, MembershipEntry entry) =>
        UsesOrleansDirectory is not { } own || entry.Status == SiloStatus.Dead ? table
        : table.Admit(own) ?? throw new OrleansConfigurationException(
            "This silo cannot join, because a silo with the other grain directory has just started the cluster. Give " +
            "all silos the same CasPaxos:Cluster:GrainDirectory, or none, and start this one again.");

    /// <summary>Changes the table if the caller has seen its latest state.</summary>
    /// <param name="next">The new version, and the ETag of the state that the caller has seen.</param>
    /// <param name="change">Returns the new table; null if the change does not fit.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    private async Task<bool> TryChangeAsync(
        TableVersion next, Func<MembershipRecord, MembershipRecord?> change, CancellationToken cancellationToken)
    {
        if (!ETag.TryParse(next.VersionEtag, out var expected)
            || await FindAsync(expected, cancellationToken) is not { } seen
            || change(seen) is not { } changed)
        {
            return false;
        }

        if (next.Version <= seen.Version)
        {
            // A row's ETag is the version that wrote it, so no version may occur twice.
            throw new ArgumentException($"Version {next.Version} does not follow {seen.Version}.", nameof(next));
        }

        var swap = new Change.CompareAndSwap(expected, changed.Encode());
        return await registers.DecideAsync(_keys.Table, swap, timeout, cancellationToken) is Outcome.Applied;
    }

    /// <summary>
    /// Returns the table with an ETag; null if the table has changed. Usually this is the latest state that this silo
    /// has seen. It may be outdated, but an ETag never names two states, so the compare-and-swap would then fail.
    /// </summary>
    private async Task<MembershipRecord?> FindAsync(ETag expected, CancellationToken cancellationToken)
    {
        var seen = await registers.ReadPossiblyStaleAsync(_keys.Table, cancellationToken)
                is Outcome.Applied { Current: var last }
            && last.ETag == expected
            ? last
            : await registers.ReadAsync(_keys.Table, timeout, cancellationToken);
        return seen.ETag == expected ? MembershipRecord.Decode(_keys.Table, seen) : null;
    }

    private async Task<(MembershipRecord Table, ETag ETag)> ReadTableAsync(CancellationToken cancellationToken)
    {
        var (seen, self) = (_seen, _self); // Taken before the read starts, so that the read cannot be older.
        var stored = await registers.ReadAsync(_keys.Table, timeout, cancellationToken);
        return ReadTable(stored, seen, self);
    }

    /// <summary>
    /// Decodes and validates the table. A silo ignores an invalid table and keeps its last view, since it would
    /// otherwise stop.
    /// </summary>
    /// <exception cref="InvalidDataException">The table is invalid.</exception>
    private (MembershipRecord Table, ETag ETag) ReadTable(Snapshot stored, MembershipRecord seen, SiloAddress? self)
    {
        try
        {
            var table = MembershipRecord.Decode(_keys.Table, stored);
            _seen = table.FindProblemAfter(seen, self) is { } problem
                ? throw MembershipRecord.Refused(_keys.Table, problem)
                : table;
            return (table, stored.ETag);
        }
        catch (InvalidDataException refused)
        {
            LogRefused(refused.Message);
            throw;
        }
    }

    private async Task<Tuple<MembershipEntry, string>> ToEntryAsync(
        MembershipRow row, CancellationToken cancellationToken)
    {
        // Skip the heartbeats of dead silos: nobody needs them, and there may be many.
        var alive = row.Status == SiloStatus.Dead
            ? row.AliveTime
            : await ReadAliveTimeAsync(row, cancellationToken);
        return Tuple.Create(row.ToEntry(alive), row.ETag);
    }

    private async Task<DateTime> ReadAliveTimeAsync(MembershipRow row, CancellationToken cancellationToken)
    {
        var alive = await ReadAliveAsync(row.Address, Decisions.ReadAsync, cancellationToken);
        if (!alive.Exists)
        {
            return row.AliveTime;
        }

        if (HeartbeatFormat.TryDecode(alive.Payload) is { } time)
        {
            return row.AliveTimeAfter(alive.ETag.Version, time);
        }

        LogNoTime(row.Silo, alive.Payload.Length);
        return row.AliveTime;
    }

    /// <summary>
    /// Reads a silo's last heartbeat. An unreadable one counts as missing, since membership does not depend on it.
    /// </summary>
    private async Task<Snapshot> ReadAliveAsync(
        SiloAddress address,
        Func<IRegisterClient, RegisterKey, TimeLimit, CancellationToken, Task<Snapshot>> read,
        CancellationToken cancellationToken)
    {
        try
        {
            return await read(registers, _keys.AliveOf(address), timeout, cancellationToken);
        }
        catch (InvalidDataException unreadable)
        {
            LogUnreadable(unreadable.Message);
            return Snapshot.Absent;
        }
    }

    /// <summary>Finds dead silos whose rows and heartbeats are all older than a time, or dated in the future.</summary>
    private async Task<HashSet<MembershipRow>> FindDefunctAsync(
        MembershipRecord table, DateTimeOffset beforeDate, CancellationToken cancellationToken)
    {
        var dead = table.Rows.Where(row => row.Status == SiloStatus.Dead && IsBefore(row.UpdateTime)).ToList();
        var alive = await Task.WhenAll(dead.Select(row => ReadAliveTimeAsync(row, cancellationToken)));
        return dead.Where((_, i) => IsBefore(alive[i])).ToHashSet();

        bool IsBefore(DateTime time) => DateTime.SpecifyKind(time, DateTimeKind.Utc) < beforeDate.UtcDateTime
            || _future?.Contains(time) == true;
    }

    private async Task<List<RegisterKey>> ListAliveAsync(MembershipKeys keys, CancellationToken cancellationToken)
    {
        var listed = new List<RegisterKey>();
        var readable = registers.ListReadableAsync(
            new ListQuery(keys.AlivePrefix),
            skipped => LogUnreadable($"Register '{skipped.Key}' cannot be read: {skipped.Problem}"),
            cancellationToken);
        await foreach (var register in readable)
        {
            listed.Add(register.Key);
        }

        return listed;
    }

    private async Task RemoveAsync(IEnumerable<RegisterKey> keys, CancellationToken cancellationToken) =>
        await Task.WhenAll(keys.Select(key => registers.RemoveAsync(key, timeout, cancellationToken)));

    [LoggerMessage(3004, LogLevel.Information, "Removed {Removed} defunct silos from the table; {Kept} are left.")]
    private partial void LogCleaned(int removed, int kept);

    [LoggerMessage(2155, LogLevel.Warning,
        "Removed {Count} earlier silos at this address from the table. They had started with a clock that was ahead.")]
    private partial void LogPredecessors(int count);

    [LoggerMessage(3008, LogLevel.Error, "{Problem}")]
    private partial void LogRefused(string problem);

    [LoggerMessage(3011, LogLevel.Warning, "The last heartbeat of a silo is not known. {Problem}")]
    private partial void LogUnreadable(string problem);

    [LoggerMessage(3009, LogLevel.Warning, "The stored heartbeat of silo {Silo} is not a time ({Bytes} bytes).")]
    private partial void LogNoTime(string silo, int bytes);
}
