using CasPaxos.Acceptors;

namespace CasPaxos.Simulation;

/// <summary>
/// Provides databases for new slots, and decides which database may lose its data: the others must keep a quorum, in
/// the configuration of the cluster and in those that may follow.
/// </summary>
internal sealed class StoreSupply(World world)
{
    private const int DatabasesMax = 12;

    private readonly List<Configuration> _planned = [];

    /// <summary>The configurations that count: the one that was decided, and those that may be decided next.</summary>
    private IEnumerable<Configuration> Possible =>
        _planned.Where(planned => planned.Epoch > world.Configuration.Epoch).Prepend(world.Configuration);

    /// <summary>Called before a controller proposes a configuration. False if it would have no quorum.</summary>
    public bool TryPlan(Configuration configuration)
    {
        var hasQuorum = HasQuorum(configuration, lost: null);
        if (hasQuorum)
        {
            _planned.Add(configuration);
        }

        return hasQuorum;
    }

    /// <summary>
    /// Returns an empty database with a new name: a new one, or one that was a member before or has lost its data.
    /// </summary>
    public Member Provide()
    {
        var incarnation = world.Random.NextGuid();
        var unused = Array.FindAll(
            world.Databases, database => !Possible.Any(one => one.Incarnations.Contains(database.Incarnation)));
        if (unused.Length > 0 && (world.Databases.Length >= DatabasesMax || world.Random.Chance(0.5)))
        {
            world.Random.Pick<Database>(unused).Initialize(incarnation);
        }
        else
        {
            world.Add(new Database(world, world.Databases.Length, new StoreState(incarnation)));
        }

        return new Member(incarnation);
    }

    /// <summary>Empties the database of a slot, if the others can do without it. It returns under a new name.</summary>
    public void LoseOne()
    {
        if (DrawDispensable() is { } lost)
        {
            world.Statistics.Add(Count.DatabasesLost);
            world.Trace.Add(-1, $"acceptor {lost.Index} loses its data", "fault");
            lost.Initialize(world.Random.NextGuid());
        }
    }

    /// <summary>Destroys a row with its promise, at a slot that the others can do without (rule M15).</summary>
    public void LoseRow()
    {
        var register = world.Random.Between(0, world.Keys.Length - 1);
        if (DrawDispensable() is { } store && store.TryLose(register))
        {
            world.Statistics.Add(Count.RowsLost);
            world.Trace.Add(register, $"acceptor {store.Index} loses its row", "fault");
        }
    }

    private Database? DrawDispensable()
    {
        var store = world.FindStore(world.Random.Pick<Guid>(world.Configuration.Incarnations.AsSpan()));
        return Possible.All(configuration => HasQuorum(configuration, store)) ? store : null;
    }

    private bool HasQuorum(Configuration configuration, Database? lost)
    {
        var left = default(SlotSet);
        foreach (var slot in configuration.All)
        {
            var store = world.FindStore(configuration.Incarnations[slot]);
            left = store is null or { HasLostRows: true } || store == lost ? left : left.With(slot);
        }

        return configuration.IsPrepareQuorum(left) && configuration.IsAcceptQuorum(left);
    }
}
