using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers;

/// <summary>
/// A direct connection to the stores of a cluster: a <c>GrpcCluster</c> or a <c>PostgresCluster</c>. Other code cannot
/// implement it.
/// </summary>
public interface IOpenedCluster
{
    internal OpenedCluster Opened { get; }
}
