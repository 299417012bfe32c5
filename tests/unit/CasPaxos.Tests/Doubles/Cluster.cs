using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Tests;

/// <summary>
/// A few acceptors, and proposers driven by hand. A message arrives only if the test delivers it. There are no threads
/// and no clock.
/// </summary>
internal sealed class Cluster
{
    private readonly HashSet<int> _down = [];
    private int _names;

    public Cluster(int slots = 3, int? prepare = null, int? accept = null)
    {
        Configuration = Make.Cluster(slots, prepare, accept);
        Databases = [.. Configuration.Incarnations.Select(_ => new Database())];
    }

    public Configuration Configuration { get; set; }

    /// <summary>By the number of their slot.</summary>
    public List<Database> Databases { get; }

    public ChangeCatalog Catalog { get; init; } = new();

    /// <summary>Records keep as few ids as possible, so that a few changes are enough to push an id out.</summary>
    public ProposerSettings Settings
    {
        get;
        init => field = value with { RecentIdsMin = RecentOperations.IdsMin };
    } = ProposerSettings.Default with { RecentIdsMin = RecentOperations.IdsMin };

    /// <summary>The number of requests that the acceptors have processed, by kind.</summary>
    public Dictionary<Type, int> Worked { get; } = [];

    /// <summary>Makes a new proposer. Later proposers have greater ids.</summary>
    public ProposerDriver Proposer(string register = "r", long counter = 0)
    {
        var id = new ProposerId(Make.Id(++_names));
        var core = new Proposer(
            new RegisterKey(register), id, counter, Configuration, Catalog, Settings, new Random(_names));
        return new ProposerDriver(this, register, core, _names);
    }

    public EraserDriver Eraser(string register = "r", long counter = 0, ETag? tombstone = null)
    {
        var id = new ProposerId(Make.Id(++_names));
        var core = new Eraser(new RegisterKey(register), id, counter, Configuration, Settings, tombstone);
        return new EraserDriver(this, register, core);
    }

    public RewriterDriver Rewriter(
        string register = "r", long counter = 0, bool acceptsLoss = false, SlotSet mustHold = default)
    {
        var id = new ProposerId(Make.Id(++_names));
        var core = new Rewriter(new RegisterKey(register), id, counter, Configuration, Settings)
        {
            AcceptsLoss = acceptsLoss,
            MustHold = mustHold,
        };
        return new RewriterDriver(this, register, core);
    }

    /// <summary>Begins a change, and introduces the joint configuration to all slots that are up.</summary>
    public void BeginChange(
        Member? added = null, int? removed = null, int? prepareQuorum = null, int? acceptQuorum = null) =>
        Adopt(Configuration.BeginChange(added, removed, prepareQuorum, acceptQuorum));

    /// <summary>Ends the change, and introduces the new configuration.</summary>
    public void FinishChange(Floors floors = default) => Adopt(Configuration.Finish(floors));

    /// <summary>Reads the register with a new proposer that nobody disturbs.</summary>
    public string Read(string register = "r") => Make.Show(Proposer(register).Do(new Change.Read()));

    /// <summary>Writes and deletes a register. Returns the proposer, which remembers the tombstone.</summary>
    public ProposerDriver WriteAndDelete(string register = "r", long counter = 0)
    {
        var proposer = Proposer(register, counter);
        proposer.Do(Make.Put("deleted"));
        proposer.Do(new Change.Delete(null));
        return proposer;
    }

    /// <summary>The register's row at an acceptor, or null.</summary>
    public AcceptorRow? Row(int slot, string register = "r") => Databases[slot].Current.Of(register).Row;

    /// <summary>Changes the stored row of register "r" at an acceptor, as a damaged disk does.</summary>
    public void Damage(int slot, Func<AcceptorRow, AcceptorRow> change)
    {
        var stored = Databases[slot].Current;
        Databases[slot].Restore(stored with { Rows = stored.Rows.SetItem("r", change(stored.Rows["r"])) });
    }

    public void Stop(params int[] slots) => _down.UnionWith(slots);

    public void Start(params int[] slots) => _down.ExceptWith(slots);

    /// <summary>Gives acceptors a newer configuration, as an administrator does. No message ever does this.</summary>
    public void Introduce(long epoch, params int[] slots)
    {
        foreach (var slot in slots)
        {
            Databases[slot].Restore(Databases[slot].Current with { Epoch = epoch });
        }
    }

    /// <summary>Lets one acceptor accept a first value that no other acceptor has.</summary>
    public void AcceptAt(int slot, string payload, long counter = 5) =>
        AcceptAt([slot], Make.Encoded(payload, ids: [777]), counter);

    public void AcceptAt(int[] slots, ReadOnlyMemory<byte> value, long counter = 5)
    {
        value = Make.Checked(value, Make.B(counter, 99));
        foreach (var slot in slots)
        {
            var accept = new AcceptorRequest.Accept(Configuration.Epoch, Make.B(counter, 99), value, Ballot.Zero);
            Assert.IsType<AcceptorReply.Accepted>(Databases[slot].Handle("r", accept));
        }
    }

    /// <summary>Gives a configuration to all slots that are up.</summary>
    public void Adopt(Configuration configuration)
    {
        while (Databases.Count < configuration.Incarnations.Length)
        {
            Databases.Add(new Database());
        }

        Configuration = configuration;
        foreach (var database in Databases.Where((_, slot) => !_down.Contains(slot)))
        {
            var stored = database.Current;
            var floors = new Floors(stored.Floor, stored.VersionFloor).Merge(configuration.Floors);
            database.Restore(new Stored(configuration.Epoch, floors.Ballot, floors.Version, stored.Rows));
        }
    }

    /// <summary>Returns null if the acceptor is down. Slot 0 is near, and never sends a summary.</summary>
    public AcceptorReply? Handle(string register, Letter letter)
    {
        if (_down.Contains(letter.Slot))
        {
            return null;
        }

        var kind = letter.Request.GetType();
        Worked[kind] = Worked.GetValueOrDefault(kind) + 1;
        var reply = Databases[letter.Slot].Handle(register, letter.Request);
        return letter.Slot == 0 ? reply : Summaries.Shorten(new(register), letter.Request, reply, bytesMin: 0);
    }
}

/// <summary>A request on its way, or its reply on the way back.</summary>
internal sealed record Letter(int Slot, long Attempt, AcceptorRequest Request, AcceptorReply? Reply = null);
