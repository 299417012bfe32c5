using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>What a sweep does with the states of a storage (rules E1 and E3).</summary>
internal sealed class StateChores(
    ExpirySettings settings, IRegisterClient registers, MarkChanges changes, ExemptStates exempt) : IChores
{
    public List<SweepScope> ListScopes() => settings.ListScopes();

    public async ValueTask<Chore?> FindAsync(
        ExpiryPass pass, ListedRegister register, ExpiryRecord record, CancellationToken stop)
    {
        if (await ReadAsync(pass, register, stop) is not { } state || FindFate(state, record) is not { } fate)
        {
            return null;
        }

        if (fate.NextMark is { } mark)
        {
            return changes.HasRoom(state.Stored)
                ? new(register.Key, fate, () => changes.RemarkAsync(register, state.Stored, mark, stop))
                : null;
        }

        if (fate.IsDueAt(record.Now))
        {
            return new(register.Key, fate, () => changes.DeleteAsync(register, state.Stored, stop));
        }

        pass.Keep(register.Key, fate.Due);
        return null;
    }

    /// <summary>Only a silo with the grain's class knows which of its states are exempt (rule E1).</summary>
    private Fate? FindFate(ScannedState state, ExpiryRecord record)
    {
        var isMarked = state.Stored.Mark.IsSet;
        if (exempt.FindReason(state.Type, state.State) is not null)
        {
            // A silo without the class would delete it by that mark.
            return isMarked ? new Fate(Due: 0, NextMark: default(ExpiryMark)) : null;
        }

        return isMarked || exempt.Knows(state.Type) ? state.FindFate(record) : null;
    }

    private async ValueTask<ScannedState?> ReadAsync(ExpiryPass pass, ListedRegister register, CancellationToken stop)
    {
        try
        {
            return await ScannedState.ReadAsync(registers, register, stop);
        }
        catch (InvalidDataException)
        {
            pass.CountUnreadable(register.Key);
            return null;
        }
    }
}
