using CasPaxos.ChangeLogs;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.ChangeLogs;

/// <summary>A database whose owner can add a change log. Silos never do, because they create no table.</summary>
internal interface IChangeLogStore
{
    const string InUse = "a backup or another long transaction uses its tables. Repeat the command after it.";

    /// <summary>Removes the log, or what is left of it. Then creates an empty one, if it is wanted.</summary>
    /// <exception cref="AcceptorUnavailableException">It may be done in part. A repetition completes it.</exception>
    /// <exception cref="ClusterException">The database holds another replica, or cannot have a log.</exception>
    /// <remarks>If the tables are in use, it gives up soon, with a refusal that may pass.</remarks>
    Task ResetChangeLogAsync(Guid incarnation, bool isWanted, CancellationToken cancellationToken);
}

internal enum ChangeLogState
{
    /// <summary>The replica does not answer.</summary>
    Unknown,

    /// <summary>The replica is no database, or its product has no change log.</summary>
    Unsupported,
    Off,
    On,

    /// <summary>The table is there, but a trigger is missing. Readers treat the log as off.</summary>
    Incomplete,
}

/// <summary>The change log of a replica.</summary>
/// <param name="Slot">The replica.</param>
/// <param name="Address">Its store.</param>
/// <param name="State">Its state.</param>
/// <param name="Problem">Why the state is not known, or not the wanted one; null if it is.</param>
internal sealed record ReplicaLog(int Slot, string? Address, ChangeLogState State, string? Problem = null)
{
    /// <summary>What was seen of a log that is on; otherwise null.</summary>
    public ChangeLogView? View { get; init; }

    /// <summary>How a log that is on can harm writes, and the remedy; null if it cannot.</summary>
    public string? Warning => View switch
    {
        { IsOutdated: true } => $"Replica {Slot}: {ClusterLogs.Outdated}",
        { NeedsLogin: true } =>
            $"Replica {Slot}: its triggers need the login that has turned the log on. If that is dropped, writes " +
            "fail unless the silos have the right TRIGGER. To avoid this, turn the log off and on as an administrator.",
        _ => null,
    };
}

/// <summary>Shows the change logs of a cluster's replicas, and turns them on and off.</summary>
/// <param name="registers">The cluster.</param>
/// <param name="patience">How long a replica may take to answer.</param>
internal sealed class ClusterLogs(RegisterClient registers, TimeSpan patience)
{
    /// <summary>The command that messages name.</summary>
    public const string Command = "caspaxos cluster change-log";

    public const string Outdated =
        "its change log is of release 0.8, and slows writes while a backup or a long transaction runs. To renew it, " +
        $"run '{Command} on'.";

    /// <summary>The format of the tables and triggers in <c>sql/change-log</c>.</summary>
    public const int Format = 1;

    /// <summary>The comment on a log's table or schema. Only a log that has it is dropped.</summary>
    public static readonly string Label = $"CASPaxos change log, format {Format}";

    /// <summary>Each restore point of a continuous backup uses the tables for a moment.</summary>
    private const int AttemptsMax = 10;

    /// <summary>Writes wait behind each attempt, and catch up in this time.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(700);

    /// <summary>True if a replica is in a database that can have a log.</summary>
    public static bool ArePossible(RegisterClient registers) => registers.Configuration is var now
        && now.All.ToList().Exists(slot => new CutSlot(registers, now, slot).Log is not null);

    /// <summary>Returns a replica whose log this process has last seen outdated; null if there is none.</summary>
    public static int? FindOutdated(RegisterClient registers)
    {
        var now = registers.Configuration;
        return now.All.ToList().Select(slot => new CutSlot(registers, now, slot))
            .FirstOrDefault(static member => member.Log?.WasOutdated == true)?.Slot;
    }

    public Task<ReplicaLog[]> ReadAsync(CancellationToken stop)
    {
        var configuration = registers.Configuration;
        return Task.WhenAll(configuration.All.ToList().Select(slot => ReadAsync(configuration, slot, stop)));
    }

    /// <summary>Turns the logs on or off. A log that is on keeps its entries, unless it is outdated.</summary>
    /// <remarks>One replica at a time, because its writes wait for the DDL while the others form a quorum.</remarks>
    /// <param name="isWanted">True to turn them on.</param>
    /// <param name="findStore">Returns the store at an address, with the owner's login; null if there is none.</param>
    /// <param name="stop">Stops waiting.</param>
    public async Task<List<ReplicaLog>> SetAsync(
        bool isWanted, Func<string, NewMember?> findStore, CancellationToken stop)
    {
        var (configuration, logs) = (registers.Configuration, new List<ReplicaLog>());
        foreach (var slot in configuration.All.ToList())
        {
            using var store = findStore(configuration.Members[slot].Address ?? "");
            logs.Add(await SetAsync(configuration, slot, isWanted, store, stop));
        }

        return logs;
    }

    /// <summary>Gives a new member a log if another replica has one.</summary>
    /// <returns>Its log; null if it needs none.</returns>
    public async Task<ReplicaLog?> ExtendAsync(NewMember joined, CancellationToken stop)
    {
        var (configuration, logs) = (registers.Configuration, await ReadAsync(stop));
        if (!Array.Exists(logs, static log => log.State == ChangeLogState.On)
            || Array.Find(logs, log => log.Address == joined.Address) is not { } own
            || own.State == ChangeLogState.Unsupported || !configuration.All.Contains(own.Slot))
        {
            return null;
        }

        // A log may need a login only if somebody has chosen that for this cluster.
        var made = await SetAsync(configuration, own.Slot, isWanted: true, joined, stop);
        return made.View is { NeedsLogin: true } && !Array.Exists(logs, static log => log.View is { NeedsLogin: true })
            ? await SetAsync(configuration, own.Slot, isWanted: false, joined, stop) with
            {
                Problem = "Use the login of an administrator, as for the other replicas.",
            }
            : made;
    }

    private async Task<ReplicaLog> ReadAsync(Configuration configuration, int slot, CancellationToken stop)
    {
        var member = new CutSlot(registers, configuration, slot);
        var state = member.Failure is CutException { Problem: CutProblem.TooFewStores }
            ? ChangeLogState.Unknown
            : ChangeLogState.Unsupported;
        ChangeLogView? view = null;
        if (member.Log is { } log)
        {
            state = ChangeLogState.Unknown;
            await member.TryAsync(
                async (_, token) => state = (view = await log.LookAsync(configuration.Epoch, token)) switch
                {
                    { History: not null } => ChangeLogState.On,
                    { Exists: true } => ChangeLogState.Incomplete,
                    _ => ChangeLogState.Off,
                },
                patience,
                stop);
            stop.ThrowIfCancellationRequested();
        }

        var problem = state == ChangeLogState.Unknown ? member.Failure?.Message : null;
        return new(slot, configuration.Members[slot].Address, state, problem)
        {
            View = state == ChangeLogState.On ? view : null,
        };
    }

    private async Task<ReplicaLog> SetAsync(
        Configuration configuration, int slot, bool isWanted, NewMember? store, CancellationToken stop)
    {
        // A replica that does not serve can still lose its log. So can one whose log this login does not see.
        var found = await ReadAsync(configuration, slot, stop);
        if (found.State == ChangeLogState.Unsupported || store is null
            || (isWanted && (found.State == ChangeLogState.Unknown || found.View is { IsOutdated: false })))
        {
            return found;
        }

        try
        {
            await ResetAsync(store, configuration.Incarnations[slot], isWanted, stop);
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or ClusterException)
        {
            var problem = SlotFacts.Rename(failure.Message, $"Replica {slot}"); // A new store knows no number.
            return await ReadAsync(configuration, slot, stop) with { Problem = problem };
        }

        return isWanted
            ? await ReadAsync(configuration, slot, stop)
            : new(slot, found.Address, ChangeLogState.Off);
    }

    private async Task ResetAsync(NewMember store, Guid incarnation, bool isWanted, CancellationToken stop)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await store.ResetChangeLogAsync(incarnation, isWanted, stop);
                return;
            }
            catch (ClusterException busy) when (busy.MayPass && attempt < AttemptsMax)
            {
                await Task.Delay(Pause, registers.Time, stop);
            }
        }
    }
}
