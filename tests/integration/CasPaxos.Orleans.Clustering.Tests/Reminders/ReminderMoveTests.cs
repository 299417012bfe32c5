using System.Collections.Concurrent;
using CasPaxos.Orleans.Moving;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Reminders.Tests;

/// <summary>Reminders move in from another table while silos of neighbouring phases use them.</summary>
public sealed class ReminderMoveTests : IDisposable
{
    private static readonly GrainId Grain = GrainId.Create("test", "a");

    private readonly OldTable _old = new();
    private readonly HashSet<string> _live = [];
    private readonly List<ReminderMove> _silos = [];
    private readonly ServiceProvider _services;
    private readonly RegisterClient _registers = new(
        Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]),
        [new MemoryAcceptor()],
        options: new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) });

    public ReminderMoveTests() =>
        _services = new ServiceCollection().AddLogging().AddSingleton<IReminderTable>(_old).BuildServiceProvider();

    public void Dispose()
    {
        _silos.ForEach(silo => silo.Dispose());
        _services.Dispose();
    }

    [Fact]
    public async Task All_reminders_arrive_with_their_times_and_ETags_and_the_source_is_no_longer_needed()
    {
        var entries = Enumerable.Range(0, 300).Select(i => Entry("tick", GrainId.Create("test", $"{i}"))).ToList();
        await Task.WhenAll(entries.Select(_old.UpsertRow));
        var expected = Texts(await _old.ReadRows(0, 0));
        await RollAsync(MovePhase.Prepare);
        var moving = await RollAsync(MovePhase.Move);
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartAsync(MovePhase.Done));

        await moving.Watch.LookAsync(default);
        _old.Once = static () => throw new IOException("switched off");

        Assert.Contains("not all copied", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(expected, Texts(await moving.Table.ReadRows(0, 0)));
        Assert.Equal(expected, Texts(await (await RollAsync(MovePhase.Done)).Table.ReadRows(0, 0)));
    }

    [Fact]
    public async Task Before_the_copy_reads_show_both_tables_and_old_handles_remove_reminders()
    {
        var prepared = (await StartAsync(MovePhase.Prepare)).Table;
        var handle = await prepared.UpsertRow(Entry("removed"));
        await prepared.UpsertRow(Entry("kept"));
        Assert.Equal(["kept", "removed"], await NamesAsync(_old));
        var moving = (await StartAsync(MovePhase.Move)).Table;

        await moving.UpsertRow(Entry("new"));
        Assert.False(await moving.RemoveRow(Grain, "removed", "another"));
        Assert.True(await moving.RemoveRow(Grain, "removed", handle!));

        Assert.Equal(["kept", "new"], await NamesAsync(prepared));
        Assert.Null(await prepared.ReadRow(Grain, "removed"));
        Assert.Equal(["kept", "removed"], await NamesAsync(_old));
        await prepared.UpsertRow(Entry("removed"));
        Assert.Equal(["kept", "new", "removed"], await NamesAsync(moving));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_change_that_reaches_the_source_after_the_copy_is_repeated_in_the_registers(bool removes)
    {
        var prepared = await StartAsync(MovePhase.Prepare);
        var handle = await prepared.Table.UpsertRow(Entry("a"));
        _old.Once = async () =>
        {
            await StartAsync(MovePhase.Move);
            await prepared.Watch.LookAsync(default);
        };

        await (removes ? prepared.Table.RemoveRow(Grain, "a", handle!) : (Task)prepared.Table.UpsertRow(Entry("b")));

        Assert.Equal(removes ? [] : ["a", "b"], await NamesAsync((await RollAsync(MovePhase.Done)).Table));
    }

    [Fact]
    public async Task A_slow_copy_does_not_bring_back_a_removed_reminder_and_the_last_phase_deletes_the_marker()
    {
        var handle = await _old.UpsertRow(Entry("a"));
        var prepared = await StartAsync(MovePhase.Prepare);
        var slow = await StartAsync(MovePhase.Move);
        _old.AfterRead = async () =>
        {
            await prepared.Watch.LookAsync(default);
            Assert.True(await (await RollAsync(MovePhase.Done)).Table.RemoveRow(Grain, "a", handle!));
        };

        Assert.Empty(await NamesAsync(slow.Table));

        Assert.Single((await _registers.ListAsync("reminders/")).Registers);
        _live.Clear();
        await Join(MovePhase.None).Watch.StartAsync(default);
        await Eventually.HoldsAsync(async () => (await _registers.ListAsync("reminders/")).Registers.Count == 0);
    }

    [Fact]
    public async Task A_move_into_earlier_reminders_is_refused()
    {
        await (await StartAsync(MovePhase.None)).Table.UpsertRow(Entry("of a trial"));

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => RollAsync(MovePhase.Prepare));

        Assert.Contains("under 'reminders/tests/'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_that_was_declared_dead_copies_no_reminder_that_was_removed_after_the_move()
    {
        var handle = await _old.UpsertRow(Entry("a"));
        var copier = await StartAsync(MovePhase.Prepare);
        var forgotten = await StartAsync(MovePhase.Move);
        await copier.Watch.LookAsync(default);
        await RollAsync(MovePhase.Done);
        var ended = (await RollAsync(MovePhase.None)).Table;
        Assert.True(await ended.RemoveRow(Grain, "a", handle!));

        await Assert.ThrowsAsync<OrleansConfigurationException>(() => NamesAsync(forgotten.Table));

        Assert.Empty(await NamesAsync(ended));
    }

    private static ReminderEntry Entry(string name, GrainId? grain = null) => new()
    {
        GrainId = grain ?? Grain,
        ReminderName = name,
        StartAt = DateTime.UtcNow,
        Period = TimeSpan.FromMinutes(7),
    };

    private static string[] Texts(ReminderTableData rows) =>
        [.. rows.Reminders.Select(row => $"{row.GrainId} {row.StartAt:o} {row.Period} {row.ETag}").Order()];

    private static async Task<string[]> NamesAsync(IReminderTable table) =>
        [.. (await table.ReadRows(Grain)).Reminders.Select(row => row.ReminderName).Order()];

    private ReminderMove Join(MovePhase phase)
    {
        var options = new CasPaxosReminderOptions
        {
            MovePhase = phase,
            Timeout = TimeSpan.FromMinutes(1),
            StartTimeout = TimeSpan.Zero,
        };
        _live.Add($"silo-{_silos.Count}");
        _silos.Add(new("tests", options, _registers, new Members($"silo-{_silos.Count}", _live), _services));
        return _silos[^1];
    }

    private async Task<ReminderMove> StartAsync(MovePhase phase)
    {
        var silo = Join(phase);
        silo.Watch.Dispose(); // The tests decide when a silo looks at the record, and copies.
        await silo.Watch.StartAsync(default);
        return silo;
    }

    private Task<ReminderMove> RollAsync(MovePhase phase)
    {
        _live.Clear();
        return StartAsync(phase);
    }

    private sealed record Members(string Self, IReadOnlySet<string> Live) : IMoveMembers
    {
        public Task RefreshAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class OldTable : IReminderTable
    {
        private readonly ConcurrentDictionary<(GrainId, string), ReminderEntry> _rows = [];

        /// <summary>Runs before the next call.</summary>
        public Func<Task>? Once { get; set; }

        /// <summary>Runs after the next read has found its rows.</summary>
        public Func<Task>? AfterRead { get; set; }

        public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadAsync(row => row.GrainId == grainId);

        public Task<ReminderTableData> ReadRows(uint begin, uint end) =>
            ReadAsync(row => unchecked(row.GrainId.GetUniformHashCode() - begin - 1 <= end - begin - 1));

        public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
            (await ReadRows(grainId)).Reminders.SingleOrDefault(row => row.ReminderName == reminderName);

        public async Task<string?> UpsertRow(ReminderEntry entry)
        {
            await BeginAsync();
            _rows[(entry.GrainId, entry.ReminderName)] = entry;
            return entry.ETag = $"{Guid.NewGuid()}";
        }

        public async Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag)
        {
            await BeginAsync();
            return _rows.GetValueOrDefault((grainId, reminderName))?.ETag == eTag
                && _rows.TryRemove((grainId, reminderName), out _);
        }

        public Task TestOnlyClearTable() => throw new NotSupportedException();

        private async Task<ReminderTableData> ReadAsync(Func<ReminderEntry, bool> wanted)
        {
            await BeginAsync();
            var rows = new ReminderTableData(_rows.Values.Where(wanted));
            (var after, AfterRead) = (AfterRead, null);
            await (after?.Invoke() ?? Task.CompletedTask);
            return rows;
        }

        private Task BeginAsync()
        {
            (var once, Once) = (Once, null);
            return once?.Invoke() ?? Task.CompletedTask;
        }
    }
}
