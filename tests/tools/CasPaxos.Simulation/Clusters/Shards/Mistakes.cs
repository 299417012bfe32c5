using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Mistakes that no command of the library makes. The map or the stores must refuse them.</summary>
internal static class Mistakes
{
    /// <summary>Asks the other shards for promises about a register (rule P1).</summary>
    public static MemberCommand AskAnotherShard(Cluster cluster, RegisterKey key) => new(
        $"a prepare of {key} at other shards",
        async (process, _) =>
        {
            var known = process.Registers.Configuration;
            foreach (var slot in known.All.Except(known.For(key).All).ToList())
            {
                var ballot = new Ballot(process.Registers.Microseconds(), new(cluster.Random.NextGuid()));
                var call = new AcceptorCall(key, new AcceptorRequest.Prepare(known.Epoch, ballot));
                if (await process.Opened.Open(known)[slot]!.Acceptor.AskAsync([call], default)
                    is [AcceptorReply.Promised promised] && promised.AcceptedBallot != AcceptorRow.Lost.Accepted)
                {
                    cluster.World.Violate($"replica {slot} gives a promise for {key} of another shard", key.Text);
                }
            }
        });

    /// <summary>Begins a replacement although another change is under way.</summary>
    public static MemberCommand ReplaceDuringChange(Cluster cluster, int slot) => new(
        "a second change",
        (process, changes) => changes.WriteAsync(
            record => record.Change is null
                ? record
                : record with { Configuration = record.Configuration.BeginChange(NewMember(cluster), slot) },
            default));

    /// <summary>Drops the leftovers, and records that only when others may have made new ones (rule P7).</summary>
    public static MemberCommand RecordCleaningLate(Cluster cluster, Configuration now) => new(
        "a late cleaning",
        async (process, changes) =>
        {
            var cleaning = new Cleaning(now);
            await new LeftoverCleaner(process.Registers, cleaning).RunAsync(cleaning.Slots, default);
            await cluster.World.SleepAsync(2 * cluster.Random.NextDouble());
            await changes.WriteAsync(record => new(cleaning.Finish(record.Configuration)), default);
        });

    /// <summary>Forms a shard with a former member, which still has its rows (rule P9).</summary>
    /// <returns>Null if there is none, or if the cluster has lost a store already.</returns>
    public static MemberCommand? FormWithUsedStore(Cluster cluster, Configuration now)
    {
        var used = cluster.Servers.Find(server => server.Disk is { IsOld: false, Identity: { Configuration: { } } own }
            && server.Disk.Epoch <= now.Epoch && now.FindSlot(own.Incarnation) is null);
        if (used is null || cluster.Lost.Count > 0)
        {
            return null;
        }

        var incarnation = used.Disk.Identity!.Incarnation;
        used.Disk = used.Disk with { IsOld = true };
        used.Adopted += () =>
        {
            if (used.Disk.Epoch > now.Epoch && used.Disk.Identity!.Configuration!.FindSlot(incarnation) is not null)
            {
                cluster.World.Violate($"{used.Name} serves again with its old rows");
            }
        };
        return new($"a new shard with the former member {used.Name}", async (process, changes) =>
        {
            List<Member> team = [new(incarnation, used.Address)];
            while (team.Count < Team.Size)
            {
                using var node = process.Opened.Members.FindNew(cluster.AddServer().Address)!;
                team.Add(await node.CheckAsync(now.ClusterId, default));
                await node.PrepareAsync(now.ClusterId, team[^1], default);
            }

            await changes.WriteAsync(
                record => record.Configuration.Epoch == now.Epoch ? new(now.AddTeams([team])) : record, default);
        });
    }

    private static Member NewMember(Cluster cluster) => new(cluster.Random.NextGuid(), cluster.AddServer().Address);
}
