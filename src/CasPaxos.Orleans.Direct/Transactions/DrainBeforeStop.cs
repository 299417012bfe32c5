using Orleans.Providers;

namespace CasPaxos.Orleans.Direct.Transactions;

/// <summary>Takes the request of a stopping silo to drain the guarded grains whose directory entries it has.</summary>
/// <remarks>The request names this class with its namespace and assembly, so none of these may change.</remarks>
internal sealed class DrainBeforeStop(Func<SiloAddress, Task> drain) : IControllable
{
    /// <summary>Other silos know this name too.</summary>
    public const string Name = "CasPaxos.Transactions";

    /// <param name="command">Always 0.</param>
    /// <param name="arg">The address of the silo that is about to stop.</param>
    public async Task<object?> ExecuteCommand(int command, object? arg)
    {
        if (command == 0 && arg is SiloAddress leaving)
        {
            await drain(leaving);
        }

        return null;
    }
}
