using CasPaxos.Registers;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// A silo that answers roll calls with the shipped trial. It may lack the login of new members. If it would then have
/// no quorum, the change must not begin.
/// </summary>
internal sealed class RollCalls(Cluster cluster, Operators operators) : IClusterActor
{
    private readonly bool _hasLogins = cluster.Random.Chance(0.5);

    public override string ToString() => $"roll calls {(_hasLogins ? "with" : "without")} new logins";

    public Task RunAsync() => cluster.KeepRunningAsync("answerer", silo => AnswerAsync(silo, () => cluster.IsCalm));

    public async Task JudgeAsync()
    {
        if (_hasLogins || cluster.Newest is not { Slots: 3, IsWeighted: false } before)
        {
            return;
        }

        var (slots, hasEnded) = (before.All.ToList(), false);
        var answering = cluster.StartProcess("answerer", silo => AnswerAsync(silo, () => hasEnded));
        await cluster.World.SleepAsync(2);
        cluster.ServerOf(slots[0]).Crash(25);
        var change = new MemberChange(slots[1], cluster.AddServer().Address) { AllowDegraded = true };
        var failure = await operators.RunAsync(MemberCommand.Of(change), asksSilos: true);
        if (cluster.Newest.Epoch != before.Epoch || failure?.Contains("cannot use", StringComparison.Ordinal) != true)
        {
            cluster.World.Violate($"a change was not refused for a silo that would have no quorum: {failure}");
        }

        hasEnded = true;
        await answering;
        await cluster.World.SleepAsync(Cluster.FaultMax);
    }

    private async Task AnswerAsync(ClusterProcess silo, Func<bool> hasEnded)
    {
        var record = RollCallQuestion.In(silo.Registers);
        for (; !hasEnded(); await cluster.World.SleepAsync(1))
        {
            try
            {
                var ((question, _), current) = (await record.ReadAsync(default), silo.Registers.Configuration);
                if (question?.Epoch == current.Epoch)
                {
                    var objection = await RollCallTrial.FindObjectionAsync(
                        silo.Name, question, silo.Opened.Open(current), FindNew, default);
                    await record.UpdateAsync(
                        found => found?.Id == question.Id ? found.With(silo.Name, objection) : null, default);
                }
            }
            catch (RegisterException)
            {
                // It looks again, as the job of a silo does.
            }
        }

        NewMember? FindNew(string address) => _hasLogins ? silo.Opened.Members.FindNew(address) : null;
    }
}
