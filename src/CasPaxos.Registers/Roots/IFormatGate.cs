namespace CasPaxos.Registers.Roots;

/// <summary>Knows whether all silos read packed values and binary states. Those of release 0.3 do not.</summary>
internal interface IFormatGate
{
    /// <summary>True if they are known to, and if the settings ask for <see cref="Packing"/>.</summary>
    bool MayPack { get; }

    /// <summary>Waits a little for silos that have not told their version yet.</summary>
    ValueTask<bool> IsOpenAsync(CancellationToken cancellationToken);
}
