namespace CasPaxos.Registers.Cuts;

/// <summary>Why a cut cannot be taken or read.</summary>
internal enum CutProblem
{
    /// <summary>Too many slots take no snapshots, because they are in grain storage.</summary>
    Unsupported,

    /// <summary>The login may not hold or read too many of the databases.</summary>
    MissingRight,

    /// <summary>No prepare quorum answers. A cut that was taken may be readable again later.</summary>
    TooFewStores,

    /// <summary>Enough stores answer, but they never stood still at the same moment.</summary>
    TooSlow,

    /// <summary>Too many snapshots have ended. Only a new cut helps.</summary>
    Expired,
}

/// <summary>A cut cannot be taken or read. The message is for operators: it may name hosts and files.</summary>
internal sealed class CutException(CutProblem problem, string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    public CutProblem Problem => problem;
}
