using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Checks before a change that the silos can use the members after it, whatever their kinds of stores are. Otherwise
/// the change would cost a silo a slot, and the next one its quorum.
/// </summary>
internal sealed class SiloCheck(RegisterClient registers, MembershipOptions options)
{
    /// <summary>Asks the silos that this process can call whether they can use the new member.</summary>
    /// <exception cref="ClusterException">A silo cannot.</exception>
    public async Task AskDirectlyAsync(NewMember? joining, CancellationToken cancellationToken)
    {
        if (joining is not null && options.AskSilosAsync is { } ask
            && await ask(joining.Address, cancellationToken) is { } problem)
        {
            throw new ClusterException($"{problem} Correct its settings or the network first.", mayPass: true);
        }
    }

    /// <summary>Prepares the new member unless this only checks, and lets the silos try the members.</summary>
    /// <inheritdoc cref="AskDirectlyAsync" path="/exception"/>
    public async Task AdmitAsync(
        Configuration planned, NewMember? joining, Member? member, bool onlyCheck, CancellationToken cancellationToken)
    {
        try
        {
            await TryAsync(planned, joining, member, onlyCheck, cancellationToken);
        }
        catch (ClusterException refused) when (joining is { HasSetAside: true })
        {
            throw new ClusterException(
                $"{refused.Message} {IRefillableStore.AlreadySetAside}", refused.MayPass, refused);
        }
    }

    private async Task TryAsync(
        Configuration planned, NewMember? joining, Member? member, bool onlyCheck, CancellationToken cancellationToken)
    {
        var prepared = onlyCheck ? null : joining;

        // A database shows whether a login has the rights to its acceptor only when that exists. A node shows it
        // before, and remains a spare if it is refused.
        if (prepared is not null && !HealingSurvey.IsNode(prepared.Address))
        {
            await prepared.PrepareAsync(planned.ClusterId, member!.Value, cancellationToken);
            await AskDirectlyAsync(prepared, cancellationToken);
        }

        // A store that waits for its refill refuses everybody.
        if (options.RollCall is { } call && !(onlyCheck && joining?.IsSpent == true))
        {
            await call.AskAsync(registers, RollCallQuestion.Of(planned, registers.Time.GetUtcNow()), cancellationToken);
        }

        await (prepared?.PrepareAsync(planned.ClusterId, member!.Value, cancellationToken) ?? Task.CompletedTask);
    }
}
