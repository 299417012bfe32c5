using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>The marks of a store, over a connection to one opening of its server.</summary>
/// <param name="seat">The store.</param>
/// <param name="opening">The opening.</param>
/// <param name="hearing">Null outside of a clearance.</param>
internal sealed class ModelMarks(SlotSeat seat, Guid opening, Hearing? hearing = null) : IMarkedStore
{
    private ModelServer Server => seat.Server;

    public Task<StoreOpening> ReadAsync() => CallAsync(
        "Read marks",
        disk => new StoreOpening(Server.Serves, disk.PutBack, disk.Marks)
        {
            HowToConfirmCopy = disk.IsCopy ? "confirm it" : null,
            IsUnproved = Server.IsUnproved,
        });

    public Task<OpeningMark?> BeginAsync() => CallAsync<OpeningMark?>("Begin", _ => Raise());

    public Task ServeAsync() => CallAsync("Serve", disk =>
    {
        if (disk.PutBack is null && !Server.Serves)
        {
            if (hearing!.FindObjection(disk) is { } objection)
            {
                seat.Cluster.World.Violate($"{Server.Name} serves, although {objection}");
            }

            // The design lets this copy serve (limit 26). The checker could not tell its harm from a fault.
            if (disk.IsOld && !Server.MayServeOld)
            {
                Server.Crash(0, new());
                throw Server.Refusal("it has lost its disk.");
            }

            (Server.Serves, Server.Disk) = (true, disk with { IsCopy = false });
            Raise();
        }

        return true;
    });

    public Task EndServiceAsync(string reason) => CallAsync("End service", disk =>
    {
        if (!disk.IsOld)
        {
            seat.Cluster.World.Violate($"{Server.Name} has lost nothing, but must never serve again");
        }

        return (Server.Serves, Server.Disk) = (false, disk with { PutBack = reason });
    });

    public Task<OpeningMark> RaiseAsync() => CallAsync(
        "Raise mark",
        _ => Server.Serves && !Server.MarksFail.IsOn ? Raise() : throw Server.Refusal("it has failed."));

    private OpeningMark Raise()
    {
        var marks = Server.Disk.Marks;
        var mark = new OpeningMark(opening, marks.FirstOrDefault(own => own.Opening == opening).Mark + 1);
        Server.Disk = Server.Disk with { Marks = Openings.Hear(marks, mark) };
        return mark;
    }

    private Task<T> CallAsync<T>(string what, Func<StoreDisk, T> request) => seat.Link.CallAsync(
        what, () => Server.Opening == opening ? request(seat.Use()) : throw Server.Refusal("it has restarted."));
}
