namespace CasPaxos.Orleans.Storage;

/// <summary>The row of Orleans' table that names the server on which a slot in grain storage has last served.</summary>
internal static class StorageServerRow
{
    public const string State = "caspaxos.server";

    /// <summary>The statement by which an operator confirms a move. The next silo records the new server.</summary>
    public static string DeletionOf(Guid incarnation) =>
        $"DELETE FROM OrleansStorage WHERE GrainTypeString = '{State}' AND " +
        $"GrainIdExtensionString = 'slot.{incarnation:N}'";
}
