using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Client;

/// <summary>What a run has found or done in one database.</summary>
internal sealed class MigrationCounts
{
    /// <summary>Rows that were converted, tombstones and promises included.</summary>
    public long Rows { get; set; }

    /// <summary>Rows that hold no record. They are copied as they are.</summary>
    public long Damaged { get; set; }

    /// <summary>Registers with reminders of format 1.</summary>
    public long GrainsWithReminders { get; set; }
}

/// <summary>
/// The steps of <c>caspaxos migrate</c>, each for all databases before the next. Each step is atomic or continues where
/// it was interrupted. docs/older-releases.md says why they are safe.
/// </summary>
/// <param name="context">The command.</param>
/// <param name="pending">The databases that are not migrated yet.</param>
/// <param name="cluster">The newest configuration.</param>
internal sealed class Migrator(CommandContext context, IReadOnlyList<MigratedDatabase> pending, Configuration cluster)
{
    private const int GrainsAtOnce = 64;

    private static readonly TimeSpan TimeoutMin = TimeSpan.FromSeconds(30);

    private long _reminders;

    public Dictionary<MigratedDatabase, MigrationCounts> Counts { get; } =
        pending.ToDictionary(static database => database, static _ => new MigrationCounts());

    /// <summary>The reminders that got a register of their own.</summary>
    public long Reminders => _reminders;

    /// <summary>What needs attention after the run.</summary>
    public List<string> Problems { get; } = [];

    /// <summary>True from the moment at which a database may have been changed.</summary>
    public bool HasBegun { get; private set; } = pending.Any(static database => database.Stage != MigrationStage.Old);

    private CancellationToken Stop => context.Token;

    /// <summary>Reads all rows that are left to convert, and writes nothing.</summary>
    public Task RehearseAsync() => CopyAllAsync(write: false);

    /// <summary>Migrates the databases.</summary>
    /// <param name="quorum">A quorum of the slots; null if this process cannot reach one.</param>
    /// <param name="slots">All named slots. One that was migrated without a quorum still has its old reminders.</param>
    public async Task RunAsync(ConnectionSettings.Direct? quorum, IEnumerable<MigratedDatabase> slots)
    {
        await SwitchAsync([.. In(MigrationStage.Old)]);

        // A connection that was verified before the switch would write old records as soon as the functions work.
        if (await MigrationChecks.FindUsersAsync(In(MigrationStage.Copying), Stop) is { } users)
        {
            throw new ClusterException(users);
        }

        await CopyAllAsync(write: true);
        if (quorum is not null)
        {
            await using var service = await DirectService.OpenAsync(quorum, Stop);
            foreach (var database in slots.Where(slot => cluster.FindSlot(slot.Identity!.Incarnation) is not null))
            {
                await ConvertRemindersAsync(database, service);
            }

            await RecordAddressesAsync(new MembershipChanges(service.Client, new MembershipOptions()));
        }

        foreach (var database in pending)
        {
            await database.FinishAsync(Stop);
        }
    }

    private IEnumerable<MigratedDatabase> In(MigrationStage stage) => pending.Where(one => one.Stage == stage);

    private int SlotOf(MigratedDatabase database) => cluster.FindSlot(database.Identity!.Incarnation)!.Value;

    /// <summary>Commits only if all databases can be switched, so that a missing right changes none.</summary>
    private async Task SwitchAsync(List<MigratedDatabase> old)
    {
        // Outside the transactions, which would wait for each other if the databases share a server.
        foreach (var database in old)
        {
            if (await database.IsAsync("SELECT to_regrole('caspaxos_eraser') IS NULL", Stop))
            {
                await database.ExecuteAsync("CREATE ROLE caspaxos_eraser NOLOGIN", Stop);
            }

            // The cluster works without this role, so a login that may not create it leaves it out.
            const string mayAdd = "SELECT to_regrole('caspaxos_client') IS NULL AND (rolsuper OR rolcreaterole) " +
                "FROM pg_roles WHERE rolname = current_user";
            if (await database.IsAsync(mayAdd, Stop))
            {
                await database.ExecuteAsync("CREATE ROLE caspaxos_client NOLOGIN", Stop);
            }
        }

        foreach (var database in old)
        {
            await database.BeginSwitchAsync(Stop);
        }

        HasBegun = true;
        foreach (var database in old)
        {
            await database.CommitSwitchAsync(Stop);
        }

        context.Printer.Note("Until the migration ends, the databases serve no version.");
    }

    private Task CopyAllAsync(bool write) => Parallel.ForEachAsync(
        pending.Where(static one => one.Stage < MigrationStage.Copied).ToList(),
        new ParallelOptions { MaxDegreeOfParallelism = Configuration.SlotsMax, CancellationToken = Stop },
        async (database, stop) => await CopyAsync(database, write, stop));

    private async Task CopyAsync(MigratedDatabase database, bool write, CancellationToken stop)
    {
        // Pages are written in the order of the keys, so the greatest key says where an earlier run has stopped.
        var after = database.Stage == MigrationStage.Old ? []
            : await database.ExecuteAsync("SELECT key FROM caspaxos.register ORDER BY key DESC LIMIT 1", stop) as byte[]
            ?? [];
        var (counts, table) = (Counts[database], database.OldTable);
        var pace = Job.ReadPace(context, $"of replica {SlotOf(database)} {(write ? "converted" : "checked")}");
        pace.Expect((long)(await database.ExecuteAsync($"SELECT count(*) FROM {table} WHERE key > $1", stop, after))!);
        await foreach (var page in StoredRows.ReadAsync(database, table, after, pace.PageSize, stop))
        {
            var converted = page.ConvertAll(row => Convert(row, counts));
            if (write)
            {
                await StoredRows.WriteAsync(database, converted, stop);
            }

            await pace.AddAsync(page.Count, page.Sum(static row => (long)row.Value.Length), stop);
        }

        if (write)
        {
            await database.CompleteAsync(stop);
        }
    }

    private static StoredRow Convert(StoredRow row, MigrationCounts counts)
    {
        counts.Rows++;
        if (row.Convert() is not { } value)
        {
            counts.Damaged++;
            return row;
        }

        counts.GrainsWithReminders += OldReminders.AreIn(row.Key, value) ? 1 : 0;
        return row with { Value = value };
    }

    /// <summary>
    /// Takes the keys from the table of each slot. A listing would miss a register that only a minority has accepted,
    /// and a later read could still choose it.
    /// </summary>
    private async Task ConvertRemindersAsync(MigratedDatabase database, DirectService service)
    {
        var pace = Job.ReadPace(context, $"of replica {SlotOf(database)} searched for reminders");
        var timeout = NodeAccess.Longer(context.Settings.Timeout, TimeoutMin);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = GrainsAtOnce, CancellationToken = Stop };
        var pages = StoredRows.ReadAsync(database, "caspaxos.register", OldReminders.Prefix, pace.PageSize, Stop);
        await foreach (var page in pages.TakeWhile(static page => page[0].Key.AsSpan().StartsWith(OldReminders.Prefix)))
        {
            var grains = page.Where(row => OldReminders.AreIn(row.Key, row.Value)
                || (pending.Contains(database) && OldReminders.MayBeElsewhere(row.Key, row.Value)));
            await Parallel.ForEachAsync(grains, parallel, async (row, stop) =>
            {
                var key = RegisterKey.FromUtf8(row.Key);
                try
                {
                    var moved = await OldReminders.ConvertAsync(service.Registers, key, timeout, stop);
                    Interlocked.Add(ref _reminders, moved);
                }
                catch (InvalidDataException damaged)
                {
                    lock (Problems)
                    {
                        Problems.Add($"The reminders of a grain are not converted. {damaged.Message}");
                    }
                }
            });
            await pace.AddAsync(page.Count, bytes: 0, Stop);
        }
    }

    /// <summary>Format 1 has no addresses. With them, a process finds all members from any one of them.</summary>
    private async Task RecordAddressesAsync(MembershipChanges changes)
    {
        foreach (var database in pending)
        {
            var (slot, now) = (SlotOf(database), await changes.ReadAsync(Stop));
            if (now.Change is null && now.Configuration.Members[slot].Address is null)
            {
                await changes.Commands.RecordAsync(
                    record => new ConfigurationRecord(record.Configuration.Readdress(slot, database.Address)),
                    Job.Operator,
                    $"replica {slot} migrated at {database.Address}",
                    Stop);
            }
        }
    }
}
