using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.AdoNet;

/// <summary>Reads and writes the marks of a replica's openings over one connection (rule 5).</summary>
internal sealed class AdoNetMarks(ReplicaSession session, HeadGuard guard, OptimisticReplica replica) : IMarkedStore
{
    private Head? _read;

    public static StoreOpening OpeningOf(Head head, SqlServerState server) =>
        new(head.State.Start == server.Start, head.State.PutBack, head.Marks)
        {
            IsUnproved = server.HidesHistory && head.State.Start != server.Start
                && head.State.ProvedStart != server.Start,
        };

    public async Task<StoreOpening> ReadAsync()
    {
        _read = await guard.IdentifyAsync(session);
        return OpeningOf(_read, session.Server);
    }

    /// <remarks>If the head has changed, another process was faster, or the next read refuses.</remarks>
    public async Task ServeAsync()
    {
        if (_read is { State: { PutBack: null } state } && state.Start != session.Server.Start)
        {
            await replica.ReplaceAsync(session.Tables, _read, state with
            {
                Start = session.Server.Start,
                Opening = Guid.NewGuid(),
                EarlierOpenings = _read.Marks,
                Hold = null,
            });
        }
    }

    /// <remarks>The replica may have rejoined since it was read. The verdict is then about its former self.</remarks>
    public Task EndServiceAsync(string reason) => replica.ChangeAsync(
        session.Tables,
        head => head.State.PutBack is null && head.State.Store.Incarnation == _read?.State.Store.Incarnation
            ? head.State with { PutBack = reason }
            : head.State);

    public async Task<OpeningMark> RaiseAsync()
    {
        while (true)
        {
            var head = (await guard.Watch(session).ReadAsync([])).Head;
            if (await session.Tables.RaiseMarkAsync(head))
            {
                var mark = new OpeningMark(head.State.Opening!.Value, head.Mark + 1);
                guard.See(mark);
                return mark;
            }
        }
    }
}
