using CasPaxos.Cuts;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using Kind = CasPaxos.Grpc.Wire.SnapshotStep.Types.Kind;

namespace CasPaxos.Grpc.Serving;

/// <summary>Answers the coordinator of a cut.</summary>
internal static class SnapshotRequests
{
    /// <exception cref="MalformedException">The request is invalid.</exception>
    public static async Task AnswerAsync(
        HostedSlot slot, SnapshotStep step, ReplyStream reply, CancellationToken cancellationToken)
    {
        var id = step.Kind == Kind.Open ? default : step.Id.ToGuid("The id of a snapshot");
        var store = (await slot.FindAcceptorAsync(step.Incarnation, cancellationToken) as ISnapshotSource)?.Snapshots
            ?? throw new AcceptorUnavailableException("its store takes no snapshots.", mayHaveTakenEffect: false);
        var state = new SnapshotState();
        switch (step.Kind)
        {
            case Kind.Open:
                state.Id = (await store.OpenAsync(step.Epoch, cancellationToken)).ToWire();
                break;
            case Kind.Hold:
                WireValues.CheckCount(
                    step.HoldMilliseconds, 1, (int)Hold.LimitMax.TotalMilliseconds, "milliseconds in a hold");
                await store.HoldAsync(id, TimeSpan.FromMilliseconds(step.HoldMilliseconds), cancellationToken);
                break;
            case Kind.Release:
                state.Kept = await store.ReleaseAsync(id, cancellationToken);
                break;
            case Kind.Read:
                WireValues.CheckCount(step.Limit, 1, RegisterPage.Max, "rows asked for");
                var after = step.After.IsEmpty ? (RegisterKey?)null : step.After.ToKey();
                await EndAsync(reply, await store.ReadAsync(id, after, step.Limit, cancellationToken));
                return;
            case Kind.ReadKeys when store is INodeSnapshots node:
                WireValues.CheckCount(step.Keys.Count, 1, JournalPage.KeysMax, "keys asked for");
                List<RegisterKey> keys = [.. step.Keys.Select(static key => key.ToKey())];
                await EndAsync(reply, new(await node.ReadKeysAsync(id, keys, cancellationToken), Complete: false));
                return;
            case Kind.Drop:
                await store.DropAsync(id, cancellationToken);
                break;
            default:
                throw new MalformedException(
                    $"A step of a snapshot has the unknown kind {(int)step.Kind}; 1 to 6 are allowed.");
        }

        await reply.EndAsync(new Reply { Snapshot = state });
    }

    private static Task EndAsync(ReplyStream reply, CutPage page) => reply.EndAsync(
        new ScanPage(
            [.. page.Rows.Select(static row => new ScannedRow(row.Key, row.Accepted, row.Value, default))],
            page.Complete),
        inPieces: true);
}
