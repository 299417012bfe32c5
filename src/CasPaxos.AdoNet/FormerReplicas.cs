using System.Text.RegularExpressions;
using CasPaxos.Registers.Slots;

namespace CasPaxos.AdoNet;

/// <summary>
/// The tables of a replica that will not serve again. A refill renames them, so that a salvage can still get at them,
/// and drops them when their member has left the cluster. The marks of the other replicas stay true, and are kept.
/// </summary>
internal static partial class FormerReplicas
{
    /// <summary>Renames the head and the registers in one step.</summary>
    /// <remarks>The new names contain the incarnation, so a second command cannot set the new tables aside.</remarks>
    /// <exception cref="ClusterException">The database holds another replica now.</exception>
    public static async Task SetAsideAsync(ReplicaSession session, Guid former)
    {
        if ((await session.Tables.FindHeadAsync())?.State.Store.Incarnation != former)
        {
            throw new ClusterException("Another command has changed this database meanwhile. Repeat this one.");
        }

        await session.Sql.ExecuteAsync(session.Dialect.Rename($"caspaxos_former_{former:n}"));
    }

    /// <summary>Drops what was set aside for former members of a cluster.</summary>
    /// <returns>How many replicas were dropped.</returns>
    public static async Task<int> DropAsync(ReplicaSession session, Configuration current)
    {
        var dropped = 0;
        foreach (var table in (await session.Sql.QueryAsync(session.Dialect.TableNames))[0])
        {
            if (FormerHead().Match(table[0]) is { Success: true, Groups: [_, var prefix, var incarnation] }
                && await ReadAsync(session, table[0]) is { } state
                && state.ClusterId == current.ClusterId
                && state.Store.Incarnation == Guid.Parse(incarnation.Value)
                && current.FindSlot(state.Store.Incarnation) is null)
            {
                await session.Sql.ExecuteAsync($"DROP TABLE {prefix}_register, {prefix}_head");
                dropped++;
            }
        }

        return dropped;
    }

    private static async Task<HeadState?> ReadAsync(ReplicaSession session, string table)
    {
        HeadState? state = null;
        await session.Sql.ReadAsync(
            $"SELECT state FROM {table}", [], row => state = HeadCodec.Decode((byte[])row.GetValue(0)));
        return state;
    }

    [GeneratedRegex(@"\A(caspaxos_former_([0-9a-f]{32}))_head\z")]
    private static partial Regex FormerHead();
}
