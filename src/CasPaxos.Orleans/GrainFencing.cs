namespace CasPaxos.Orleans;

/// <summary>The fencing token with which CasPaxos grain storage writes the states of an activation (rule 26).</summary>
public static class GrainFencing
{
    /// <summary>
    /// Uses a token for all later writes of this activation's states. The next read of each state raises its fence. A
    /// refused write throws <c>InconsistentStateException</c>.
    /// </summary>
    public static void SetFencingToken(this IGrainContext context, FencingToken token)
    {
        ArgumentNullException.ThrowIfNull(token);
        ActivationFence.IsUsed = true;
        context.SetComponent(new ActivationFence(token));
    }

    /// <summary>Returns the token, such as that of <see cref="SingleActivationAttribute"/>; null for none.</summary>
    public static FencingToken? GetFencingToken(this IGrainContext context) =>
        context.GetComponent<ActivationFence>()?.Token;
}

/// <summary>The token of an activation. Only the scheduler of the activation uses it.</summary>
internal sealed record ActivationFence(FencingToken Token)
{
    /// <summary>False until an activation of this process has a token. Until then, storages look for none.</summary>
    public static bool IsUsed { get; set; }

    /// <summary>The states whose fences it has already raised.</summary>
    public HashSet<RegisterKey> Raised { get; } = [];
}
