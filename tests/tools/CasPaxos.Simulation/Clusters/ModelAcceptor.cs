using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A member of the cluster, as one process has opened it.</summary>
internal sealed record SlotSeat(
    Cluster Cluster, ServerLink Link, Configuration Configuration, int Slot, SlotServers Servers)
{
    public ModelServer Server => Link.Server;

    public Guid Incarnation => Configuration.Incarnations[Slot];

    /// <summary>True for a node's own store, which is admitted by the configuration on its disk.</summary>
    public bool IsOwn { get; init; }

    /// <summary>Call it on the server.</summary>
    /// <param name="mayBePromoted">True for a witness. The marks that a standby knows of others are true too.</param>
    /// <exception cref="AcceptorUnavailableException">The server holds something else.</exception>
    public StoreDisk Identify(bool mayBePromoted = false)
    {
        var identity = mayBePromoted && Server.Disk.Identity is { } own
            ? own with { Displaced = null }
            : Server.Disk.Identity;
        return StoredIdentity.FindProblem(identity, Configuration.ClusterId, Incarnation) is { } problem
            ? throw Server.Refusal(problem)
            : Server.Disk;
    }

    /// <summary>Does the same for anything but a witness. An unfit server refuses that.</summary>
    public StoreDisk Use() => Server.Unfit.IsOn ? throw Server.Refusal("it is read-only.") : Identify();
}

/// <summary>
/// Joins a modelled server to the shipped <see cref="SlotMarks"/>, as the acceptor of a database does: each process
/// admits the store and carries its marks.
/// </summary>
internal class ModelAcceptor : IAcceptor, ISlotWitness, IDisposable
{
    private static readonly TimeSpan WitnessPatience = TimeSpan.FromSeconds(2.5);

    /// <summary>Set in the flow of a clearance, and not in that which carries marks.</summary>
    private readonly AsyncLocal<Hearing?> _hearing = new();

    private readonly SlotMarks _marks;
    private Task? _clearance;
    private Guid? _admitted;
    private bool _isDisposed;

    public ModelAcceptor(SlotSeat seat)
    {
        Seat = seat;
        _marks = new(
            seat.Incarnation,
            () => seat.Servers.FindWitnesses(seat.Incarnation) is var all && _hearing.Value is { } hearing
                ? hearing.Watch(all)
                : all,
            async use => await use(new ModelMarks(seat, await AdmitAsync())),
            WitnessPatience)
        {
            IsOfAnotherTeam = other => seat.Servers.AreInDifferentTeams(seat.Incarnation, other),
        };
        seat.Servers.Add(seat.Incarnation, this);
    }

    public SlotSeat Seat { get; }

    public ModelServer Server => Seat.Server;

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
        UseAsync("Batch", batch[0].Request is not AcceptorRequest.Read, () => Server.Decide(batch), cancellationToken);

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        UseAsync("Scan", writes: false, () => Server.Disk.Scan(request), cancellationToken);

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        UseAsync(
            "Configure", Server.Disk.Epoch < configuration.Epoch, () => Server.Adopt(configuration), cancellationToken);

    public async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            var disk = await UseAsync("Status", writes: false, () => Server.Disk, cancellationToken);
            return new(Problem: null, disk.Epoch, disk.Floors.Ballot, disk.Floors.Version, disk.Rows.Count)
            {
                Warning = await _marks.FindWarningAsync(),
            };
        }
        catch (AcceptorUnavailableException failure)
        {
            return new(failure.Message);
        }
    }

    public Task<IReadOnlyList<OpeningMark>> HearAsync(
        Guid other, OpeningMark? mark, CancellationToken cancellationToken) => Seat.Link.CallAsync(
        "Hear",
        () =>
        {
            var disk = Seat.Identify(mayBePromoted: true);
            var known = disk.PutBack is { } reason ? throw Server.Refusal(reason) : disk.HeardOf(other);
            if (Server.Unfit.IsOn || Server.Unreadable.IsOn)
            {
                throw Server.Unfit.IsOn
                    ? Server.Refusal("it is read-only.", new UnfitWitnessException(known))
                    : Server.Refusal("its answer cannot be read.", new InvalidCastException());
            }

            if (mark is { } told && Openings.FindForgotten(known, [told]) is not null)
            {
                Server.Disk = disk with { Heard = disk.Heard.SetItem(other, Openings.Hear(known, told)) };
            }

            return known;
        },
        cancellationToken);

    /// <summary>Runs a request on the server, once the shipped code has let the store serve.</summary>
    /// <param name="what">Its name in a trace.</param>
    /// <param name="writes">True if a mark must follow it.</param>
    /// <param name="request">See <see cref="ServerLink.CallAsync{T}"/>.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<T> UseAsync<T>(string what, bool writes, Func<T> request, CancellationToken cancellationToken)
    {
        var opening = await AdmitAsync().WaitAsync(cancellationToken);
        try
        {
            return await Seat.Link.CallAsync(what, Serve, cancellationToken);
        }
        catch (AcceptorUnavailableException)
        {
            _admitted = null; // The next request makes a new connection.
            throw;
        }
        finally
        {
            if (writes)
            {
                _marks.Written();
            }
        }

        T Serve() => Seat.Use().PutBack is null && Server.Serves && Server.Opening == opening
            ? request()
            : throw Server.Refusal("its server or its data have changed.");
    }

    /// <inheritdoc cref="SlotMarks.SettleAsync"/>
    public Task SettleAsync() => _marks.SettleAsync();

    public virtual void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            _marks.Dispose();
        }
    }

    /// <returns>The opening of the server that may serve.</returns>
    private async Task<Guid> AdmitAsync()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        while (_admitted is null)
        {
            await (_clearance = _clearance is { IsCompleted: false } ? _clearance : ConnectAsync());
        }

        return _admitted.Value;
    }

    private async Task ConnectAsync()
    {
        var (opening, stored) = await Seat.Link.CallAsync(
            "Connect", () => (Server.Opening, Seat.Use().Identity!.Configuration));

        // Its own configuration may name witnesses that have left.
        var known = Seat.Servers.Configuration!;
        var newest = Seat.IsOwn || stored?.Epoch > known.Epoch ? stored! : known;
        _hearing.Value = new(Seat.Cluster.World, Seat.Incarnation, Seat.IsOwn ? Seat.Configuration : newest);
        var problem = Seat.Servers.FindTwin(Seat.Slot, Server.Name)
            ?? await _marks.AdmitAsync(new ModelMarks(Seat, opening, _hearing.Value), newest);
        _admitted = problem is null ? opening : throw Server.Refusal(problem);
    }
}
