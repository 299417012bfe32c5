using System.Diagnostics;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Bench;

/// <summary>
/// Kills its silo at the worst time for a transaction: a grain on another silo has prepared it, and reports that to the
/// coordinator here. A kill at a random time seldom meets a commit.
/// </summary>
/// <param name="trigger">The silo lives until this file exists.</param>
internal sealed class CommitKiller(string trigger) : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.InterfaceMethod is { Name: nameof(ITransactionManagerExtension.Prepared) }
            && context.Request.GetArgument(3) is ParticipantId participant
            && !PurseGrain.Activated.ContainsKey(participant.Reference.GrainId)
            && File.Exists(trigger))
        {
            using var self = Process.GetCurrentProcess();
            self.Kill();
        }

        return context.Invoke();
    }
}
