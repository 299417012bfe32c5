using CasPaxos.Healing;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Registers.Healing;

/// <summary>
/// The rate that an operator has chosen for growing or draining, for the hand-overs that silos begin. The rate in a
/// change ends with that change, also if self-healing takes it back. Replacements inherit none, because a lost node
/// would have to wait for a slow one, whereas a hand-over is taken back for it.
/// </summary>
/// <param name="RegistersPerSecond">The rate.</param>
/// <param name="Epoch">The epoch in which it was chosen.</param>
internal sealed record InheritedRate(int RegistersPerSecond, long Epoch)
{
    /// <summary>True if the work is done, or if an operator has taken it back or asked for the opposite.</summary>
    /// <param name="view">May be older than this rate, and then says nothing about it.</param>
    /// <param name="wishes">What operators have asked for.</param>
    public bool HasEnded(HealingView view, Wishes wishes)
    {
        if (view.Record.Configuration.Epoch < Epoch)
        {
            return false;
        }

        var isAborted = view.Record.History.Any(
            one => one.Epoch > Epoch && one is { What: MemberCommands.TakenBack, By: not HealingPlanner.Name });

        // A team that the silos form by themselves is new work.
        var isDone = view.Record.Change is null
            && Growth.Plan(view, wishes with { MayGrow = false }, mayShareMachine: true) is null;
        return isAborted || isDone || Drains.FindTakeBack(view.Record, wishes) is not null;
    }
}
