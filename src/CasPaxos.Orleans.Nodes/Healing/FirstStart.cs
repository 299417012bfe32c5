using CasPaxos.Registers;
using CasPaxos.Registers.Healing;

namespace CasPaxos.Orleans;

/// <summary>Turns self-healing on in a new cluster. The operators of an existing one decide for themselves.</summary>
internal static class FirstStart
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>Call it before the silo writes anything. If no quorum answers in time, healing stays off.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="prefix">A cluster that silos have used has a register with this prefix.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task DecideAsync(RegisterClient registers, string prefix, CancellationToken cancellationToken)
    {
        for (var began = registers.Time.GetTimestamp(); registers.Time.GetElapsedTime(began) < Patience;)
        {
            try
            {
                if ((await HealingRecord.ReadAsync(registers, cancellationToken)).On is null
                    && await registers.ListAsync(new(prefix) { Limit = 10, IsProbe = true }, cancellationToken)
                        is { Registers: [], Next: null })
                {
                    await HealingRecord.StartAsync(registers, cancellationToken);
                }

                return;
            }
            catch (RegisterException)
            {
                await Task.Delay(Pause, cancellationToken); // A node serves only after the others have answered it.
            }
            catch (InvalidOperationException)
            {
                return; // A newer release has decided.
            }
        }
    }
}
