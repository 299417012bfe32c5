using CasPaxos.Registers;

namespace CasPaxos.Orleans.Direct;

internal static class Outages
{
    /// <summary>True if the registers could not be reached. The two kinds of clients have two kinds of these.</summary>
    public static bool IsOutage(Exception failure) => failure is RegisterException or RegisterGrainException;
}
