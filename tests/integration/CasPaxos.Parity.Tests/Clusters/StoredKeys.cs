using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Parity.Tests;

/// <summary>Compares a cluster with the catalogue. The application has no registers or logs of its own.</summary>
internal static class StoredKeys
{
    /// <summary>Fails for a register that forget would neither delete nor name. Returns the kinds found.</summary>
    public static async Task<HashSet<StoredKind>> RequireKnownAsync(Cluster cluster)
    {
        var registers = cluster.ServicesOf(0).GetRequiredService<IRegisterClient>();
        var (kinds, unknown) = (new HashSet<StoredKind>(), new List<string>());
        await foreach (var one in registers.ListAllAsync(new ListQuery("") { WithValues = true }))
        {
            var kind = StoredKinds.Of(one.Key.Text);
            kinds.Add(kind);
            if (kind is ForeignKind || (kind is GrainKind && !await IsForgottenAsync(registers, one)))
            {
                unknown.Add(one.Key.Text);
            }
        }

        Assert.True(
            unknown.Count == 0,
            "StoredKinds or ForgetRule lacks the kind of these keys. See docs/internals/architecture.md:\n" +
                string.Join('\n', unknown.Take(10)));
        return kinds;
    }

    /// <summary>Any key with four slashes looks like a state, so the kind alone proves too little.</summary>
    private static async Task<bool> IsForgottenAsync(IRegisterClient registers, ListedRegister one)
    {
        var value = await StoredGrains.ReadWholeAsync(registers, one.Key, new Snapshot(one.ETag, one.Value), default);
        return GrainOwner.Of(one.Key.Text, value) is { } owner
            && new ForgetRule(new GrainKeys(owner.Service, owner.Id), [], Guid.Empty, default).Decide(one.Key, value)
                is { Action: not ForgetAction.Keep };
    }
}
