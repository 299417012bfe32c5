namespace CasPaxos.Testing.Suites;

internal static class Skip
{
    /// <summary>Skips the running test if there is a reason, such as a missing program.</summary>
    public static void For(string? reason)
    {
        if (reason is not null)
        {
            Assert.Skip(reason);
        }
    }
}
