using CasPaxos.Registers.Membership;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Operators who change the members without knowing of each other. Their commands are killed, repeated and taken back.
/// When the faults have ended, one of them must be able to end the change and to replace what is lost.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="count">How many operators work during the faults.</param>
internal sealed class Operators(Cluster cluster, int count) : IClusterActor
{
    private const int RepairsMax = 6;

    private readonly SimulationRandom _random = cluster.Random;

    /// <summary>True if they only replace what is lost. More than one store may then be lost at a time.</summary>
    public bool OnlyRepair { get; init; }

    /// <summary>True if they hurry and mostly replace members, and a further process joins in each change.</summary>
    public bool AreBusy { get; init; }

    public override string ToString() => $"{count} operators";

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(0, count).Select(_ => OperateAsync())
        .Append(AreBusy ? cluster.KeepRunningAsync("resumer", ResumeAsync) : Task.CompletedTask));

    public async Task JudgeAsync()
    {
        var failure = await RunAsync(MemberCommand.Resume());
        for (var repairs = 0; cluster.Newest.IsJoint || cluster.Lost.Count > 0; repairs++)
        {
            if (repairs == RepairsMax)
            {
                cluster.World.Violate($"after the faults have ended, the cluster cannot be repaired: {failure}");
            }

            failure = await RunAsync(cluster.Newest.IsJoint ? MemberCommand.Abort() : DrawRepair());
        }

        var epochs = cluster.Servers.SelectMany(static server => server.History)
            .Select(static past => past.Disk.Identity?.Configuration).OfType<Configuration>()
            .Where(one => one.ClusterId == cluster.Newest.ClusterId).Distinct().GroupBy(static one => one.Epoch);
        foreach (var epoch in epochs.Where(static same => !same.All(same.First().IsSameAs)))
        {
            cluster.World.Violate($"stores have adopted two configurations of epoch {epoch.Key}");
        }
    }

    /// <summary>Runs a command in a new process.</summary>
    /// <returns>Why it has failed; null if it has not.</returns>
    public async Task<string?> RunAsync(MemberCommand command, bool asksSilos = false)
    {
        var failure = "It was killed.";
        await cluster.StartProcess("command", async process =>
        {
            if (!cluster.IsCalm && _random.Chance(0.25))
            {
                cluster.World.After(2 * Math.Pow(_random.NextDouble(), 3), () => cluster.Kill(process));
            }

            failure = await command.RunAsync(cluster, process, asksSilos);
            cluster.World.Start(process.Process, process.CloseAsync);
        });
        return failure;
    }

    private static bool SurvivesAnyLoss(Half half) =>
        half.Slots.ToList().TrueForAll(slot => half.Votes - half.WeightOf(slot) >= half.ReadQuorum);

    private async Task ResumeAsync(ClusterProcess process)
    {
        for (; !cluster.IsCalm; await cluster.World.SleepAsync(0.3 * _random.NextDouble()))
        {
            if (cluster.Newest.IsJoint)
            {
                await MemberCommand.Resume().RunAsync(cluster, process, asksSilos: false);
            }
        }
    }

    private async Task OperateAsync()
    {
        while (!cluster.IsCalm)
        {
            await cluster.World.SleepAsync((AreBusy ? 0.5 : 3) * _random.NextDouble());
            var command = DrawCommand();
            var rival = _random.Chance(0.2) && DrawCommand() is { } other ? RunAsync(other) : Task.CompletedTask;
            while (command is not null
                && (await RunAsync(command, asksSilos: _random.Chance(0.15)) is not null || _random.Chance(0.2))
                && !cluster.IsCalm && _random.Chance(0.6))
            {
                await cluster.World.SleepAsync(0.5 * _random.NextDouble());
            }

            await rival;
        }
    }

    private MemberCommand? DrawCommand()
    {
        var now = cluster.Newest;
        if (now.IsJoint)
        {
            return _random.Chance(0.25) ? MemberCommand.Abort() : MemberCommand.Resume(_random.Pick<int?>(null, 50));
        }

        if (cluster.Lost.Count > 0 && _random.Chance(0.8))
        {
            return DrawRepair();
        }

        var slot = _random.Pick<int>([.. now.All.ToList()]);
        return OnlyRepair ? null : _random.Next(AreBusy ? 24 : 12) switch
        {
            0 => MemberCommand.Readdress(slot, cluster.ServerOf(slot).OtherAddress),
            1 => MemberCommand.Of(NewChange(slot, now.Members[slot].Address), isRefill: true),
            2 or 3 => Check(NewChange(removed: null, DrawJoining())),
            4 or 5 => Check(NewChange(slot, added: null)),
            6 => Check(
                NewChange(null, null) with { Weights = [.. now.All.ToList().Select(_ => _random.Between(1, 2))] }),
            7 when now is { Slots: 4, IsWeighted: false } && _random.Between(2, 3) is var prepare =>
                Check(NewChange(null, null) with { PrepareQuorum = prepare, AcceptQuorum = 5 - prepare }),
            _ => Check(NewChange(slot, DrawJoining())),
        };
    }

    /// <summary>Leaves out a change after which one lost store could cost the quorum.</summary>
    private MemberCommand? Check(MemberChange change)
    {
        var now = cluster.Newest;
        var planned = change.Weights is { } weights
            ? now.BeginWeighing(weights, null, null)
            : now.BeginChange(
                change.Added is null ? null : new Member(Guid.AllBitsSet),
                change.Removed,
                change.PrepareQuorum,
                change.AcceptQuorum);
        return planned.Halves[^1].Slots.Count <= 5 && SurvivesAnyLoss(planned.Halves[^1])
            ? MemberCommand.Of(change, onlyCheck: _random.Chance(0.05))
            : null;
    }

    private MemberCommand DrawRepair()
    {
        var slot = _random.Pick<int>([.. cluster.Lost.ToList()]);
        var (disk, address) = (cluster.ServerOf(slot).Disk, cluster.Newest.Members[slot].Address);
        var isRefill = !cluster.HasNodes && disk.Identity?.ClusterId == cluster.Newest.ClusterId
            && (disk.PutBack ?? disk.Identity.Displaced) is not null;
        var isInPlace = (isRefill || disk.Identity is null) && _random.Chance(0.8);
        var change = NewChange(slot, isInPlace ? address : cluster.AddServer().Address);
        return MemberCommand.Of(change with { AllowDegraded = true }, isRefill && isInPlace);
    }

    /// <summary>A former member still has its data, and must be refused.</summary>
    private string DrawJoining() =>
        (_random.Chance(0.2) ? _random.Pick<ModelServer>([.. cluster.Servers]) : cluster.AddServer()).Address;

    /// <summary>The command names its epoch, because it was checked only against these members.</summary>
    private MemberChange NewChange(int? removed, string? added) => new(removed, added)
    {
        IfEpoch = cluster.Newest.Epoch,
        AllowDegraded = _random.Chance(0.5),
        AcceptRisk = _random.Chance(0.9) || cluster.IsCalm,
        RegistersPerSecond = _random.Pick<int?>(null, null, 5, 100),
    };
}
