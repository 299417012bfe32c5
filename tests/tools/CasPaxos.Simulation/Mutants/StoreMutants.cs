using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Modelled stores that break the duties of a real one. The judges must notice.</summary>
internal static class StoreMutants
{
    private const string Server = "stores/ModelServer.cs";
    private const string Engine = "stores/StoreEngine.cs";
    private const string AfterCrash = "disk ?? Disk);";

    public static readonly Mutant[] All =
    [
        Of(
            "reply-before-durable",
            "An acceptor answers while its write is still under way, and a crash loses it.",
            "Races",
            new Patch(Server, AfterCrash, "disk ?? Disk with { Rows = DiskAt(world.Now - 1).Rows });")),
        Of(
            "failed-write-answered",
            "An acceptor answers as if its write had not failed.",
            "Races",
            new Patch(
                Server,
                """throw new AcceptorUnavailableException($"{name} is busy.", mayHaveTakenEffect: true)""",
                "[.. batch.Select(call => Acceptor.Decide(Disk.State.Of(null)"
                    + ".For(call.Key, Disk.Rows.GetValueOrDefault(call.Key)), call.Request).Reply)]")),
        Of(
            "stale-memory",
            "An acceptor decides from a remembered row, although a duplicate has changed the row since.",
            "Stores",
            new Patch(
                Server, "For(call.Key, Disk.Rows", "For(call.Key, DiskAt(world.Now - world.Random.Next(2)).Rows")),
        Of(
            "prepare-overtakes-accept",
            "A store answers a prepare from its durable row while an accept is being committed.",
            "Members",
            new Patch(
                Engine,
                "var decision = _promises",
                """
                var durable = Server.DiskAt(World.Now - 0.5).Rows.GetValueOrDefault(key);
                state = request is AcceptorRequest.Prepare ? state with { Row = durable } : state;
                var decision = _promises
                """)),
        Of(
            "mark-told-before-durable",
            "The others hear of a mark before it is durable. After a crash, the database is taken for an old copy.",
            "Stores",
            new Patch(Server, AfterCrash, "disk ?? Disk with { Marks = DiskAt(world.Now - 2).Marks });")),
        Of(
            "promises-not-listed",
            "Rows that hold only a promise are not listed.",
            "Members",
            new Patch("stores/StoreDisk.cs", "row => !(row.Key", "row => !row.Value.Accepted.IsZero && !(row.Key"))
            with { From = ClusterRun.FirstSeedOf("Members") + 30 },
        Of(
            "listed-before-the-fence",
            "The registers are listed as they were before the change began.",
            "Members",
            new Patch(
                Engine, "Server.Disk.Scan(", "(Server.Disk with { Rows = Server.DiskAt(World.Now - 3).Rows }).Scan(")),
    ];

    private static Mutant Of(string name, string sentence, string workload, Patch patch) =>
        new(name, sentence, patch) { From = ClusterRun.FirstSeedOf(workload) };
}
