namespace CasPaxos.Bench;

/// <summary>What all loads on registers have in common.</summary>
internal static class Operations
{
    /// <summary>The number of registers that a load uses.</summary>
    public const int Keys = 1000;

    /// <summary>The size of a value.</summary>
    public const int ValueBytes = 128;

    /// <summary>Returns the register with a number.</summary>
    public static RegisterKey Key(int number) => new($"key/{number:D4}");

    /// <summary>Returns a new value.</summary>
    public static byte[] Value(Random random)
    {
        var value = new byte[ValueBytes];
        random.NextBytes(value);
        return value;
    }

    /// <summary>Waits for an operation that should be applied.</summary>
    /// <exception cref="TimeoutException">The outcome is unknown.</exception>
    /// <exception cref="InvalidOperationException">The operation was not applied.</exception>
    public static async Task<Outcome.Applied> AppliedAsync(Task<Outcome> operation) => await operation switch
    {
        Outcome.Applied applied => applied,
        Outcome.Unknown unknown => throw new TimeoutException(unknown.Reason),
        var other => throw new InvalidOperationException($"An operation ended as {other}."),
    };
}
