using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>One call of <c>caspaxos cluster</c>. It calls the library as the command line does.</summary>
/// <param name="Text">Describes it in a trace.</param>
/// <param name="Body">Runs on the process of the command.</param>
internal sealed record MemberCommand(string Text, Func<ClusterProcess, MembershipChanges, Task> Body)
{
    private static readonly string[] LostRaces =
        ["under way", "somebody has changed its members", "cluster meanwhile", "while its leftovers were dropped"];

    public static MemberCommand Resume(int? rate = null) => new("resume", async (_, changes) =>
    {
        await changes.Commands.SetRateAsync(await changes.ReadAsync(default), rate, default);
        await changes.FinishAsync(progress: null, default);
    });

    public static MemberCommand Abort() =>
        new("abort", static (command, changes) => changes.Commands.AbortAsync(command.Name, "a mistake", default));

    public static MemberCommand Readdress(int slot, string address) =>
        new($"readdress {slot} to {address}", async (command, changes) =>
        {
            using var moved = command.Opened.Members.FindNew(address)!;
            await changes.Commands.ReaddressAsync(slot, address, moved, command.Name, default);
        });

    public static MemberCommand Of(MemberChange change, bool isRefill = false, bool onlyCheck = false) => new(
        $"{(isRefill ? "refill" : "change")}: {change.Removed} leaves, {change.Added} joins, weights " +
        $"{string.Join(' ', change.Weights ?? [])}, quorums {change.PrepareQuorum} {change.AcceptQuorum}",
        async (command, changes) =>
        {
            using var joining = change.Added is { } address ? command.Opened.Members.FindNew(address) : null;
            if (isRefill)
            {
                joining!.AllowRefill();
            }

            await changes.Commands.BeginAsync(change with { By = command.Name }, joining, onlyCheck, default);
            var ended = onlyCheck ? null : await changes.FinishAsync(progress: null, default);
            if (isRefill && ended is not null)
            {
                await joining!.DropFormerAsync(ended.Configuration, default);
            }
        });

    public static MembershipOptions DrawOptions(Cluster cluster, ClusterProcess command, bool asksSilos) => new()
    {
        PageSize = cluster.Random.Pick(1, 3, 1000),
        Parallel = cluster.Random.Pick(1, 256),
        TriesMax = cluster.IsCalm ? 5 : cluster.Random.Pick(1, 5),
        RollCall = asksSilos ? new(static _ => { }) { Window = TimeSpan.FromSeconds(3) } : null,
        FindNode = command.Opened.Members.FindNew,
    };

    /// <summary>Runs it on an open process. An exception that no command expects is a violation.</summary>
    /// <returns>Why it has failed; null if it has not.</returns>
    public async Task<string?> RunAsync(Cluster cluster, ClusterProcess command, bool asksSilos)
    {
        var options = DrawOptions(cluster, command, asksSilos);
        cluster.World.Note("fault", $"{command.Name} begins: {Text}.");
        try
        {
            var changes = new MembershipChanges(command.Registers, options);
            await Body(command, changes);
            cluster.World.Note("note", $"{command.Name} ends: {Show(await changes.ReadAsync(default))}");
            return null;
        }
        catch (Exception failure) when (IsExpected(failure, cluster))
        {
            cluster.World.Note("note", $"{command.Name} fails. {failure.Message}");
            return failure.Message;
        }
    }

    private static string Show(ConfigurationRecord record) =>
        System.Text.Json.JsonSerializer.Serialize(ClusterMembers.Of(record).ToDocument());

    /// <summary>The library reports both a lost race and an alarm as an invalid operation.</summary>
    public static bool IsExpected(Exception failure, Cluster cluster) =>
        failure is MemberRefusedException or RegisterException or AcceptorUnavailableException or ClusterException
        or ArgumentException { ParamName: "slot" } // It has left since the operator has looked.
        || (failure is ArgumentException && failure.Message.Contains("same incarnation", StringComparison.Ordinal))
        || (failure is InvalidOperationException && (LostRaces.Any(failure.Message.Contains)
            || (cluster.HasDamage && failure.Message.Contains("is damaged", StringComparison.Ordinal))));
}
