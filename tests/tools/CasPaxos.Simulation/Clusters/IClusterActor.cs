namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Works on a <see cref="Cluster"/>, or judges it. Both methods begin on a process without faults. Shipped code belongs
/// on a process from <see cref="Cluster.StartProcess"/>. <c>ToString</c> describes the actor in a trace.
/// </summary>
internal interface IClusterActor
{
    /// <summary>Begins after the init. It must end by itself once <see cref="Cluster.IsCalm"/> is true.</summary>
    Task RunAsync();

    /// <summary>Called when all actors have ended, for one after the other.</summary>
    Task JudgeAsync() => Task.CompletedTask;
}
