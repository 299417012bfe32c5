namespace CasPaxos.Simulation;

/// <summary>
/// Injects the faults of whole parts of the cluster. The network injects the faults of single messages.
/// </summary>
internal sealed class FaultInjector(World world)
{
    private readonly SimulationRandom _random = world.Random;

    public void Begin()
    {
        var faults = world.Scenario.Faults;
        Repeat(faults.PartitionEvery, Partition);
        Repeat(faults.AcceptorCrashEvery, CrashAcceptor);
        Repeat(faults.ProposerCrashEvery, CrashProposer);
        Repeat(faults.PauseEvery, PauseNode);
        Repeat(faults.DuplicateActivationEvery, DuplicateActivation);
        Repeat(4 * faults.ReconfigureEvery, world.Supply.LoseOne);
        if (world.Scenario.PutsBack)
        {
            new Restoration(world).Begin();
        }

        Repeat(faults.DamageEvery, Damage);
        Repeat(faults.RowLossEvery, world.Supply.LoseRow);
    }

    /// <summary>Damages always the same slot, so that a quorum of the other slots holds the chosen values.</summary>
    private void Damage()
    {
        var register = _random.Between(0, world.Scenario.Registers.Length - 1);
        if (world.Databases[0].TryDamage(register))
        {
            world.Statistics.Add(Count.ValuesDamaged);
            Note($"a bit flips in what acceptor 0 has of register {register}");
        }
    }

    public void Heal()
    {
        Note("everything heals");
        foreach (var database in world.Databases)
        {
            database.HealLinks();
            database.Restart();
            database.HasDuplicate = false;
        }

        foreach (var node in world.Nodes)
        {
            node.Restart();
        }
    }

    private void Repeat(long every, Action fault)
    {
        if (every > 0)
        {
            world.Events.After(_random.NextDelay(1, 3 * every), () =>
            {
                if (!world.Settling)
                {
                    fault();
                    Repeat(every, fault);
                }
            });
        }
    }

    private void Partition()
    {
        var kind = _random.Between(0, 2);
        world.Statistics.Add(kind == 0 ? Count.Partitions : Count.OneWayPartitions);
        var wide = _random.Chance(0.5);
        for (var node = 0; node < world.Nodes.Length; node++)
        {
            foreach (var database in world.Databases)
            {
                if (_random.Chance(wide ? 0.5 : 0.2))
                {
                    var ways = kind == 0 ? "both ways" : "one way";
                    Note($"node {node} and acceptor {database.Index} are cut ({ways})");
                    database.Cut(node, requests: kind != 1, replies: kind != 2);
                }
            }
        }

        Later(100, () =>
        {
            Note("partitions heal");
            Array.ForEach(world.Databases, static database => database.HealLinks());
        });
    }

    private void CrashAcceptor()
    {
        var database = _random.Pick<Database>(world.Databases);
        if (database.IsUp)
        {
            world.Statistics.Add(Count.AcceptorCrashes);
            Note($"acceptor {database.Index} crashes");
            database.Crash();
            Later(100, () =>
            {
                Note($"acceptor {database.Index} restarts");
                database.Restart();
            });
        }
    }

    private void CrashProposer()
    {
        var node = _random.Pick<ProposerNode>(world.Nodes);
        if (_random.Chance(0.3))
        {
            node.Forget(_random.Between(0, world.Scenario.Registers.Length - 1));
        }
        else if (node.IsUp)
        {
            world.Statistics.Add(Count.ProposerCrashes);
            node.Crash();
            Later(30, node.Restart);
        }
    }

    private void PauseNode()
    {
        var node = _random.Pick<ProposerNode>(world.Nodes);
        if (node.MayPause)
        {
            world.Statistics.Add(Count.NodesPaused);
            node.Pause();
            world.Events.After(_random.NextDelay(Scenario.Millisecond, world.Scenario.PauseMax), node.Resume);
        }
    }

    private void DuplicateActivation()
    {
        var database = _random.Pick<Database>(world.Databases);
        if (!database.HasDuplicate)
        {
            world.Statistics.Add(Count.DuplicateActivations);
            Note($"acceptor {database.Index} has a duplicate");
            database.HasDuplicate = true;
            Later(200, () =>
            {
                world.Statistics.Add(Count.ActivationCrashes);
                Note($"the duplicate of acceptor {database.Index} is gone");
                database.HasDuplicate = false;
                database.Hosts[1].Crash();
            });
        }
    }

    private void Later(int mostMilliseconds, Action action) =>
        world.Events.After(_random.NextDelay(Scenario.Millisecond, mostMilliseconds * Scenario.Millisecond), action);

    private void Note(string text)
    {
        if (world.Trace.IsOn)
        {
            world.Trace.Add(-1, text, "fault");
        }
    }
}
