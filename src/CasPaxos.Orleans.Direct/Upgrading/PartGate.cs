using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Allows roots and parts only if every active silo can read them, and if the collector can list them. It does the same
/// for the later formats of values.
/// </summary>
internal sealed class PartGate(RegisterHost host) : IFormatGate
{
    private readonly ProtocolGate _parts = new(host.Services, Versions.ProtocolWithParts);
    private readonly ProtocolGate _formats = new(host.Services, Versions.ProtocolWithPacking);

    public bool MayPack => host.Options.Compresses && _formats.IsOpen == true;

    public async ValueTask<bool> IsOpenAsync(CancellationToken cancellationToken) =>
        await _formats.WaitAsync(cancellationToken) == true;

    /// <summary>Says why no root may be written now; null if it may.</summary>
    public async ValueTask<string?> FindRefusalAsync(CancellationToken cancellationToken) =>
        host.Needs.Obstacle is { } obstacle
            ? $"Logs and large values need listings. {obstacle}"
            : await _parts.WaitAsync(cancellationToken) switch
            {
                true => null,
                false => "A silo is too old for logs and large values. Finish the upgrade of all silos first.",
                null => "A silo has not told its version yet. Try again.",
            };
}
