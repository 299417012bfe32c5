using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Registers.Tests.Imports;

namespace CasPaxos.Registers.Tests;

/// <summary>Rule 30: an import raises a register that is not in its file only if that register is deleted.</summary>
public sealed class LaggingReplicaImportTests
{
    private static readonly RegisterKey Key = new("mine");

    private readonly Configuration _members =
        Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);

    private readonly MemoryAcceptor[] _stores;

    public LaggingReplicaImportTests() =>
        _stores = [.. _members.Incarnations.Select(one => new MemoryAcceptor(one, _members))];

    [Fact]
    public async Task A_register_keeps_its_ETag_although_a_replica_has_only_its_promise()
    {
        await _stores[2].AskAsync([new(Key, new AcceptorRequest.Prepare(1, new Ballot(9, default)))], default);
        var written = await WriteAsync(Connect(down: 2));

        var cluster = await ImportOtherKeyAsync();

        Assert.Equal(written, Assert.IsType<Outcome.Applied>(await cluster.GetAsync(Key)).ETag);
    }

    [Fact]
    public async Task A_register_keeps_its_ETag_although_a_replica_still_has_its_tombstone()
    {
        await WriteAsync(Connect(down: 1));
        Assert.IsType<Outcome.Applied>(await Connect(down: 1).DeleteAsync(Key));
        var written = await WriteAsync(Connect(down: 2));

        var cluster = await ImportOtherKeyAsync();

        Assert.Equal(written, Assert.IsType<Outcome.Applied>(await cluster.GetAsync(Key)).ETag);
    }

    [Fact]
    public async Task A_deleted_register_is_raised_although_a_replica_still_has_its_value()
    {
        await WriteAsync(Connect(down: 1));
        Assert.IsType<Outcome.Applied>(await Connect(down: 2).DeleteAsync(Key));

        var cluster = await ImportOtherKeyAsync();

        Assert.InRange((await WriteAsync(cluster)).Version, 100_000_000_000_000, 1L << 53);
    }

    private static async Task<ETag> WriteAsync(RegisterClient cluster) =>
        Assert.IsType<Outcome.Applied>(await cluster.PutAsync(Key, "1"u8.ToArray())).ETag;

    /// <summary>With one replica down, a write returns only when both others have it.</summary>
    private RegisterClient Connect(int down) => new(
        _members, [.. _stores.Select((store, slot) => new GatedAcceptor { Inner = store, Down = slot == down })]);

    private async Task<RegisterClient> ImportOtherKeyAsync()
    {
        var (source, target) = (NewCluster(), new RegisterClient(_members, _stores));
        await PutAsync(source, "other=1");
        Assert.Equal("1 Created", await ImportAsync(target, await ExportAsync(source), new("a test", LeftOut: [])));
        return target;
    }
}
