using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using static CasPaxos.Registers.Tests.Imports;

namespace CasPaxos.Registers.Tests;

/// <summary>Rule 49: the first restore of a cluster needs one request for a register, and is as safe.</summary>
public sealed class FirstRestoreTests
{
    private const int Registers = 2500;

    private static readonly ImportOptions Restore = new("a test", LeftOut: []) { IsRestore = true, AcceptLoss = true };

    private readonly RegisterClient _source = NewCluster();
    private readonly GatedAcceptor[] _slots;
    private readonly RegisterClient _target;

    public FirstRestoreTests()
    {
        var members = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);
        _slots =
            [.. members.Incarnations.Select(one => new GatedAcceptor { Inner = new MemoryAcceptor(one, members) })];
        _target = new RegisterClient(members, _slots);
    }

    [Fact]
    public async Task Each_slot_gets_one_request_for_each_register()
    {
        var result = await ImportAsync(_target, await FileAsync(), Restore);

        Assert.Equal($"{Registers} Created", result);
        Assert.All(_slots, slot => Assert.InRange(slot.Calls, Registers, Registers + 100));
        await RequireSourceAsync();
    }

    [Fact]
    public async Task A_slot_that_is_down_stops_nothing()
    {
        _slots[1].Down = true;

        Assert.Equal($"{Registers} Created", await ImportAsync(_target, await FileAsync(), Restore));
        await RequireSourceAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_slot_that_hangs_stops_nothing()
    {
        var importer = await CheckAsync(_target, await FileAsync(), Restore);
        _slots[1].Hold();

        await importer.RunAsync(new Pace(TimeProvider.System), default).CountAsync();

        await RequireSourceAsync();
    }

    [Fact]
    public async Task A_slot_that_refuses_the_ballot_gets_the_later_pages_by_ordinary_changes()
    {
        var file = await FileAsync();
        await _slots[1].AskAsync([new(new("gone"), new AcceptorRequest.Prepare(1, new Ballot(9, default)))], default);
        await _slots[1].AskAsync([new(new("gone"), new AcceptorRequest.Erase(1, Ballot.Zero, 0))], default);

        await ImportAsync(_target, file, Restore);

        await Wait.UntilAsync(() => _slots[1].Inner.Count >= Registers - 2000);
        await RequireSourceAsync();
    }

    [Fact]
    public async Task A_register_that_somebody_writes_meanwhile_keeps_that_value_and_is_reported()
    {
        var importer = await CheckAsync(_target, await FileAsync(), Restore);
        await PutAsync(_target, "k0007=mine");

        var problems = await importer.RunAsync(new Pace(TimeProvider.System), default).SelectMany(page => page)
            .ToListAsync();

        Assert.Equal([new ImportProblem("k0007", ImportResult.Conflict)], problems);
        Assert.Contains("k0006=6 k0007=mine k0008=8", await ListAsync(_target), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_interrupted_restore_is_completed_by_ordinary_changes()
    {
        var file = await FileAsync();
        var first = await CheckAsync(_target, file, Restore);
        await first.RunAsync(new Pace(TimeProvider.System, rate: 1000), default).FirstAsync();

        var result = await ImportAsync(_target, file, Restore);

        Assert.Matches(@"^\d+ Created, \d+ Unchanged$", result);
        await RequireSourceAsync();
    }

    private async Task<byte[]> FileAsync()
    {
        await PutAsync(_source, [.. Enumerable.Range(0, Registers).Select(i => $"k{i:D4}={i}")]);
        return await ExportAsync(_source);
    }

    private async Task RequireSourceAsync() => Assert.Equal(await ReadAllAsync(_source), await ReadAllAsync(_target));

    private static ValueTask<List<string>> ReadAllAsync(RegisterClient cluster) => cluster
        .ListAllAsync(new ListQuery("") { WithValues = true })
        .Select(one => $"{one.Key}={Convert.ToHexString(one.Value.Span)}").ToListAsync();
}
