using CasPaxos.Logs;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Following;

/// <summary>What all targets need to know about the states of grains.</summary>
internal static class FollowedStates
{
    /// <summary>
    /// Says why the registers do not have all data under some prefixes yet (rule Q7); null if they do.
    /// </summary>
    public static async Task<string?> FindWaitAsync(
        RegisterClient registers, IReadOnlyList<string> prefixes, CancellationToken stop)
    {
        if (RestoreState.MayBePending(registers.Configuration) && RestoreState.FindPending(
            await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(stop)) is { } restore)
        {
            return restore;
        }

        return (await MoveRecord.ListAsync(registers, serviceId: null, stop)).Select(static one => one.Record)
            .Where(move => move.Stage < MoveStage.Done
                && prefixes.Any(prefix => prefix.StartsWith(move.Subject.DataPrefix, StringComparison.Ordinal)))
            .Select(static move => $"The move of {move.Subject} has not reached the phase Done.").FirstOrDefault();
    }

    /// <summary>Awaits a read of parts. If it fails while their root can be read, only this key fails.</summary>
    public static async Task<T> ReadPartsAsync<T>(
        IRegisterClient registers, RegisterKey root, Task<T> read, CancellationToken stop)
    {
        try
        {
            return await read;
        }
        catch (Exception failure) when (failure is RegisterException or RegisterGrainException
            or LogUnavailableException or LogDamagedException or InvalidDataException)
        {
            throw await registers.GetAsync(root, stop) is not Outcome.Applied and var outage
                ? registers.ToException(root, outage)
                : new KeyFailedException("A part of it cannot be read. Run 'caspaxos verify'.", failure);
        }
    }

    /// <summary>Returns the whole state in a register; null if there is none. It renews no expiry (rule Q11).</summary>
    /// <exception cref="InvalidDataException">The value is damaged, or is no state.</exception>
    public static async Task<(GrainStateName Name, GrainStateRecord Record)?> OpenAsync(
        IRegisterClient registers, RegisterKey key, Snapshot stored, CancellationToken stop)
    {
        var whole = await ReadPartsAsync(registers, key, LargeValues.ReadAsync(registers, key, stored, stop), stop);
        if (!whole.Exists || GrainStateRecord.Parse(key, whole.Payload) is not { Cleared: false } record)
        {
            return null;
        }

        return GrainStateKey.TryParse(record.FullName ?? key.Text, out var name)
            ? (name, record)
            : throw new InvalidDataException($"Register '{key}' does not have the name of a grain's state.");
    }
}
