using CasPaxos.Changes;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Records;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Service;

/// <summary>What a sweep does with registers that have a time to live. It only finds them (rule E8).</summary>
internal sealed class RegisterChores(RegisterClient registers) : IChores
{
    public List<SweepScope> ListScopes() =>
    [
        .. registers.Lifetimes.Last!.Prefixes.Select(
            static prefix => new SweepScope(prefix, ExpirySettings.OfRegisters.ShortestAge, ManagedKeys.Prefixes)),
    ];

    public ValueTask<Chore?> FindAsync(
        ExpiryPass pass, ListedRegister register, ExpiryRecord record, CancellationToken stop)
    {
        if (register.Lifetime is not { } lifetime)
        {
            return default;
        }

        var (key, clock) = (register.Key, registers.Lifetimes.Last!.Clock);
        if (lifetime.Clock != clock.Id)
        {
            var fate = new Fate(clock.Now + (lifetime.Seconds * 1000L), NextMark: new(0, lifetime.Seconds, clock.Now));
            return new(new Chore(key, fate, () => RestartAsync(register, lifetime, stop)));
        }

        if (LifetimeRules.IsDue(lifetime, clock))
        {
            return new(new Chore(key, new(clock.Now, NextMark: null), () => ExpireAsync(key, stop)));
        }

        pass.Keep(key, LifetimeRules.DueAt(lifetime));
        return default;
    }

    /// <summary>Any operation deletes a register that is due. One that is still there was written again.</summary>
    private async Task<Outcome> ExpireAsync(RegisterKey key, CancellationToken stop)
    {
        var read = await registers.GetAsync(key, stop);
        return read is Outcome.Applied { Current: { Exists: true } current }
            ? new Outcome.Refused(RefusalReason.Exists, current)
            : read;
    }

    /// <summary>The clock of the stamp is lost, so the time begins again (rule E9).</summary>
    private async Task<Outcome> RestartAsync(ListedRegister found, Lifetime lifetime, CancellationToken stop)
    {
        var operation = RegisterClient.NewOperation(new Change.CompareAndSwap(found.ETag, found.Value)) with
        {
            Token = found.Fence,
            TimeToLive = TimeSpan.FromSeconds(lifetime.Seconds),
            KeepsPacked = true,
        };
        try
        {
            return await registers.ExecuteAsync(found.Key, operation, timeout: null, stop);
        }
        catch (ArgumentException refusal)
        {
            return new Outcome.Unavailable(refusal.Message); // One register must not stop the scan.
        }
    }
}
