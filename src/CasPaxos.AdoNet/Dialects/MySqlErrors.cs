namespace CasPaxos.AdoNet;

/// <summary>The errors of MariaDB and MySQL by which the change log and the tests of rights decide.</summary>
internal static class MySqlErrors
{
    public const int NoColumn = 1054;
    public const int SyntaxError = 1064;
    public const int TableDenied = 1142;
    public const int ColumnDenied = 1143;
    public const int TableMissing = 1146;
    public const int LockTimeout = 1205;
    public const int TriggerMissing = 1360;
    public const int NeedsSuper = 1419;
    public const int DefinerMissing = 1449;
}
