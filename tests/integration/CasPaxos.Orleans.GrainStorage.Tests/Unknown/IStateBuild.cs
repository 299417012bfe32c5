using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Reads and writes the state of one grain with one serializer.</summary>
internal interface IStateBuild
{
    /// <summary>Writes a new state.</summary>
    GrainStateRecord Write(object state);

    /// <summary>Writes the state that follows the one that was read last.</summary>
    GrainStateRecord Rewrite(object state);

    T Read<T>(GrainStateRecord record);
}
