using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Tests;

namespace CasPaxos.AdoNet.Tests;

/// <summary>An import tells a register that others keep writing from replicas that do not answer.</summary>
public sealed class BusyImportTests
{
    private static readonly RegisterKey Busy = new("busy");

    [Fact]
    public async Task A_register_whose_every_prepare_is_outbid_is_a_conflict()
    {
        var summary = await ImportAsync(static ballot => new AcceptorReply.Refused(
            new Ballot(ballot.Counter + 1, new ProposerId(Guid.NewGuid())), Ballot.Zero));

        Assert.Equal("1 Overwritten, 1 Conflict", summary);
    }

    [Fact]
    public async Task A_register_whose_every_prepare_fails_stops_the_import()
    {
        var failure = await Assert.ThrowsAsync<RegisterUnavailableException>(
            () => ImportAsync(static _ => new AcceptorReply.Failed(MayHaveTakenEffect: false, "down")));

        Assert.Contains("'busy'", failure.Message);
    }

    private static async Task<string> ImportAsync(Func<Ballot, AcceptorReply> answer)
    {
        var members = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        var store = new MemoryAcceptor(members.Incarnations[0], members);
        var near = new RegisterClient(members, [store]);
        await Imports.PutAsync(near, "busy=old", "quiet=old");
        var file = await Imports.ExportAsync(near);
        await Imports.PutAsync(near, "busy=new", "quiet=new");
        var far = new RegisterClient(
            members, [new BusyAcceptor(store, answer)], catalog: null, new() { Timeout = TimeSpan.FromSeconds(1) });
        return await Imports.ImportAsync(far, file, new("ada", []) { Overwrite = true });
    }

    private sealed class BusyAcceptor(IAcceptor store, Func<Ballot, AcceptorReply> answer) : IAcceptor
    {
        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
        [
            .. (await store.AskAsync(batch, cancellationToken)).Select((reply, i) =>
                batch[i].Key == Busy && batch[i].Request is AcceptorRequest.Prepare one ? answer(one.Ballot) : reply),
        ];

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            store.ScanAsync(request, cancellationToken);

        public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
            store.ConfigureAsync(configuration, cancellationToken);
    }
}
