namespace CasPaxos.Orleans;

/// <summary>The directory of the grains that name none.</summary>
public enum GrainDirectoryKind
{
    /// <summary>Orleans' own directory, in the memory of the silos. An activation needs no write.</summary>
    Orleans,

    /// <summary>A directory in registers. Each activation and deactivation is a durable write.</summary>
    Registers,
}
