using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Snapshots;

/// <summary>
/// Only for mutants. The library's class cannot take their copy of the transaction, and their seeds open no snapshot.
/// </summary>
internal abstract class FileSnapshot
{
    public abstract bool Save(RegisterKey key, StoreTransaction transaction);
}
