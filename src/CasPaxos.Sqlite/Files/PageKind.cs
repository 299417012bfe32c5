namespace CasPaxos.Sqlite.Files;

/// <summary>The first byte of a page in one of SQLite's trees. The tree of the keys is an index.</summary>
internal enum PageKind : byte
{
    IndexInterior = 2,
    TableInterior = 5,
    IndexLeaf = 10,
    TableLeaf = 13,
}
