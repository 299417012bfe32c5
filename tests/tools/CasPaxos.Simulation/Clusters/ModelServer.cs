using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>The machine of one store: a node or a database. Each request takes effect at one instant.</summary>
internal sealed class ModelServer(ClientWorld world, string name, bool isNode, StoreCosts costs)
{
    private double _freeAt;
    private double _downUntil;

    /// <summary>Raised after a row was written or erased.</summary>
    public event Action<RegisterKey>? RowChanged;

    /// <summary>Raised after it has answered a prepare with a promise.</summary>
    public event Action<RegisterKey, Ballot>? Promised;

    /// <summary>Raised after it has adopted a newer configuration.</summary>
    public event Action? Adopted;

    /// <summary>Raised when it crashes, after its disk was replaced. What it had in memory is gone.</summary>
    public event Action? Crashed;

    public string Name => name;

    public bool IsNode => isNode;

    /// <summary>The library tells a node from a database by its address.</summary>
    public string Address { get; } = isNode ? $"http://{name}:7070" : $"{name}:5432/registers";

    public StoreCosts Costs => costs;

    /// <summary>It can be reached here too, so that an operator can record a move.</summary>
    public string OtherAddress => Address.Replace(name, $"{name}.moved", StringComparison.Ordinal);

    /// <summary>Changes when another machine takes the address over.</summary>
    public string Machine { get; set; } = "the primary";

    /// <summary>All that its disk has held, with the times.</summary>
    public List<(double Since, StoreDisk Disk)> History { get; } = [(0, new())];

    public StoreDisk Disk
    {
        get => History[^1].Disk;
        set => History.Add((world.Now, value));
    }

    /// <summary>It is read-only, or has an unsafe setting.</summary>
    public Spell Unfit { get; } = new(world);

    /// <summary>The drivers cannot read its answers about the marks of others.</summary>
    public Spell Unreadable { get; } = new(world);

    /// <summary>It answers batches, but cannot raise its mark.</summary>
    public Spell MarksFail { get; } = new(world);

    /// <summary>It refuses all accepts, but takes installs.</summary>
    public Spell Refusing { get; } = new(world);

    /// <summary>False to wipe an old copy that no witness has exposed, in place of letting it serve.</summary>
    public bool MayServeOld { get; set; }

    /// <summary>Another one after each crash. No connection outlives it.</summary>
    public Guid Opening { get; private set; } = world.Random.NextGuid();

    /// <summary>True if this opening was admitted, and may answer batches.</summary>
    public bool Serves { get; set; }

    /// <summary>True if it cannot show whether a start was a promotion.</summary>
    public bool HidesHistory { get; set; }

    /// <inheritdoc cref="StoreOpening.IsUnproved"/>
    public bool IsUnproved => HidesHistory && !Serves && Disk.ProvedOpening != Opening;

    /// <summary>By how many seconds its answers are late.</summary>
    public double AnswerDelay { get; set; }

    /// <summary>The share of requests that the network loses, repeats, or delivers after their failure.</summary>
    public double FaultRate { get; set; }

    /// <summary>By the name of a process: until when its link loses all requests, or else all answers.</summary>
    public Dictionary<string, (double Until, bool LosesRequests)> Cuts { get; } = [];

    /// <summary>Gets the name of a request, and what delivers it again. It returns true if the request waits.</summary>
    public Func<string, Action, bool>? Defer { get; set; }

    /// <summary>The share of writing batches that it refuses, so that values reach only some stores.</summary>
    public double RefusalRate { get; set; }

    /// <summary>Decides about a request.</summary>
    public Func<RegisterKey, AcceptorState, AcceptorRequest, Decision> Rule { get; set; } =
        static (_, state, request) => Acceptor.Decide(state, request);

    /// <summary>True while it runs, but no new request reaches it.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>Returns the server that a link reaches at this address instead; null for this one.</summary>
    public Func<ServerLink, ModelServer?>? Route { get; set; }

    public bool IsDown => world.Now < _downUntil || IsCutOff;

    public bool IsAt(string? address) => address == Address || address == OtherAddress;

    public StoreDisk DiskAt(double time) => History.FindLast(past => past.Since <= Math.Max(0, time)).Disk;

    /// <summary>Returns a second server that goes on exactly where this one is, with its connections.</summary>
    public ModelServer Fork(string role) =>
        new(world, $"{name}'s {role}", isNode, costs) { Disk = Disk, Opening = Opening, Serves = Serves };

    /// <summary>The disk does nothing for a while, as in a checkpoint.</summary>
    public void Stall(double seconds) => _freeAt = Math.Max(_freeAt, world.Now) + seconds;

    /// <param name="seconds">How long it is down.</param>
    /// <param name="disk">What it finds when it starts again; null for its own disk.</param>
    public void Crash(double seconds, StoreDisk? disk = null)
    {
        (_downUntil, _freeAt) = (Math.Max(_downUntil, world.Now + seconds), 0);
        (Opening, Serves, Disk) = (world.Random.NextGuid(), false, disk ?? Disk);
        Crashed?.Invoke();
    }

    /// <summary>Runs a request when it has had its turn at the disk.</summary>
    public void Enqueue(Action request)
    {
        Stall(costs.Commit * (1 + (costs.Jitter * ((2 * world.Random.NextDouble()) - 1))));
        world.After(_freeAt - world.Now, request);
    }

    /// <summary>Stores a decision of the shipped rules about a register.</summary>
    public void Persist(RegisterKey key, AcceptorState state)
    {
        Disk = Disk.With(key, state);
        RowChanged?.Invoke(key);
    }

    /// <summary>Answers a batch by the shipped rules.</summary>
    public IReadOnlyList<AcceptorReply> Decide(IReadOnlyList<AcceptorCall> batch) =>
        batch[0].Request is AcceptorRequest.Accept && (Refusing.IsOn || world.Random.Chance(RefusalRate))
            ? throw new AcceptorUnavailableException($"{name} is busy.", mayHaveTakenEffect: true)
            : [.. batch.Select(Decide)];

    private AcceptorReply Decide(AcceptorCall call)
    {
        var state = Disk.State.Of(row: null).For(call.Key, Disk.Rows.GetValueOrDefault(call.Key));
        var (reply, persist) = Rule(call.Key, state, call.Request);
        if (persist is { } next)
        {
            Persist(call.Key, next);
        }

        if (call.Request is AcceptorRequest.Prepare prepare && reply is AcceptorReply.Promised
            && !ReferenceEquals(state.Row, AcceptorRow.Lost))
        {
            Promised?.Invoke(call.Key, prepare.Ballot);
        }

        world.Hash(call.Key, state.Promised.Counter);
        if (world.Lines is not null)
        {
            var ballot = (call.Request as AcceptorRequest.Prepare)?.Ballot
                ?? (call.Request as AcceptorRequest.Accept)?.Ballot;
            var request = $"{call.Request.GetType().Name} {ballot} of {call.Key} in epoch {call.Request.Epoch}";
            world.Note("note", $"{name}: {request} is {reply.GetType().Name}.", call.Key);
        }

        return reply;
    }

    /// <summary>Adopts a configuration if it is newer. Returns the one before.</summary>
    public Configuration? Adopt(Configuration configuration)
    {
        var (before, after) = (Disk.State, Disk.State.Adopt(configuration, name));
        if (after != before)
        {
            world.Note("note", $"{name} adopts epoch {configuration.Epoch}.");
            var identity = Disk.Identity! with { Configuration = configuration };
            Disk = Disk with { Identity = identity, Floors = after.Floors };
            Adopted?.Invoke();
        }

        return before.Configuration;
    }

    public AcceptorUnavailableException Refusal(string reason, Exception? cause = null) =>
        new($"{name} refuses to serve: {reason}", mayHaveTakenEffect: false, cause);
}
