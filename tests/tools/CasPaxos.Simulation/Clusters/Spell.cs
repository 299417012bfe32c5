using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A fault that ends by itself.</summary>
internal sealed class Spell(ClientWorld world)
{
    private double _until;

    public bool IsOn => world.Now < _until;

    /// <summary>It lasts for so many seconds from now.</summary>
    public void For(double seconds) => _until = world.Now + seconds;
}
