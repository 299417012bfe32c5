using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite.Tests;

/// <summary>An exception that reached SQLite's native code would end the process.</summary>
public sealed class ThrowingLayerTests
{
    [Fact]
    public void An_exception_in_a_layer_becomes_an_error_of_the_disk()
    {
        using var folder = new Testing.TemporaryFolder("caspaxos-layer-");
        using var layer = new Throwing();
        const int Flags = SQLitePCL.raw.SQLITE_OPEN_READWRITE | SQLitePCL.raw.SQLITE_OPEN_CREATE;
        SQLitePCL.raw.sqlite3_open_v2(folder.PathOf("file"), out var database, Flags, layer.Name);
        using (database)
        {
            Assert.Equal(FileLayer.IoError, SQLitePCL.raw.sqlite3_exec(database, "CREATE TABLE t (a)"));
        }

        Assert.IsType<InvalidOperationException>(layer.Failure);
    }

    private sealed class Throwing() : FileLayer(below: null)
    {
        protected override int Write(FileBelow file, Span<byte> bytes, long offset) =>
            throw new InvalidOperationException();
    }
}
