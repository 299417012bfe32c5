using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Tests;
using CasPaxos.Testing;

namespace CasPaxos.AdoNet.Tests;

/// <summary>An import tells a register that others keep writing from replicas that do not answer.</summary>
public sealed class BusyImportTests
{
    private static readonly RegisterKey Busy = new("busy");

    private readonly MemoryAcceptor _store;
    private readonly RegisterClient _near;

    public BusyImportTests()
    {
        var members = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        _store = new MemoryAcceptor(members.Incarnations[0], members);
        _near = new RegisterClient(members, [_store], options: PatientOptions.Client);
    }

    [Fact]
    public async Task A_register_that_changes_after_several_reads_of_the_import_is_overwritten()
    {
        var races = 0;

        var summary = await ImportAsync(PatientOptions.Client.Timeout, async (request, reply) =>
        {
            await (request is AcceptorRequest.Read && ++races <= 5
                ? Imports.PutAsync(_near, $"busy={races}")
                : Task.CompletedTask);
            return reply;
        });

        Assert.Equal(("2 Overwritten", "busy=old quiet=old"), (summary, await Imports.ListAsync(_near)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_register_whose_every_prepare_is_outbid_is_a_conflict()
    {
        var summary = await ImportAsync(Outbid);

        Assert.Equal("1 Overwritten, 1 Conflict", summary);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_register_that_an_unanswered_write_has_overwritten_is_no_conflict()
    {
        var isWritten = false;

        await Assert.ThrowsAsync<RegisterUnavailableException>(() => ImportAsync((request, reply) =>
        {
            isWritten |= request is AcceptorRequest.Accept;
            return request is AcceptorRequest.Accept ? new AcceptorReply.Failed(MayHaveTakenEffect: true, "lost")
                : isWritten ? Outbid(request, reply)
                : reply;
        }));

        Assert.StartsWith("busy=old", await Imports.ListAsync(_near), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_register_whose_every_prepare_fails_stops_the_import()
    {
        var failure = await Assert.ThrowsAsync<RegisterUnavailableException>(() => ImportAsync(
            static (request, reply) => request is AcceptorRequest.Prepare
                ? new AcceptorReply.Failed(MayHaveTakenEffect: false, "down")
                : reply));

        Assert.Contains("'busy'", failure.Message);
    }

    private static AcceptorReply Outbid(AcceptorRequest request, AcceptorReply reply) =>
        request is AcceptorRequest.Prepare { Ballot.Counter: var counter }
            ? new AcceptorReply.Refused(new Ballot(counter + 1, new ProposerId(Guid.NewGuid())), Ballot.Zero)
            : reply;

    private Task<string> ImportAsync(Func<AcceptorRequest, AcceptorReply, AcceptorReply> answer) =>
        ImportAsync(TimeSpan.FromSeconds(1), (request, reply) => Task.FromResult(answer(request, reply)));

    private async Task<string> ImportAsync(
        TimeSpan timeout, Func<AcceptorRequest, AcceptorReply, Task<AcceptorReply>> answer)
    {
        await Imports.PutAsync(_near, "busy=old", "quiet=old");
        var file = await Imports.ExportAsync(_near);
        await Imports.PutAsync(_near, "busy=new", "quiet=new");
        var far = new RegisterClient(
            _near.Configuration, [new BusyAcceptor(_store, answer)], catalog: null, new() { Timeout = timeout });
        return await Imports.ImportAsync(far, file, new("ada", []) { Overwrite = true });
    }

    /// <summary>Lets a test replace each reply for the busy register.</summary>
    private sealed class BusyAcceptor(
        IAcceptor store, Func<AcceptorRequest, AcceptorReply, Task<AcceptorReply>> answer) : IAcceptor
    {
        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
            await Task.WhenAll((await store.AskAsync(batch, cancellationToken)).Select(
                (reply, i) => batch[i].Key == Busy ? answer(batch[i].Request, reply) : Task.FromResult(reply)));

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            store.ScanAsync(request, cancellationToken);

        public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
            store.ConfigureAsync(configuration, cancellationToken);
    }
}
