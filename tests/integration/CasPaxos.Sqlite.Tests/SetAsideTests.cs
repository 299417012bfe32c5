using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;

namespace CasPaxos.Sqlite.Tests;

public sealed class SetAsideTests : IDisposable
{
    private static readonly string[] Names = ["registers.db", "registers.db-wal", "registers.db.origin-1"];

    private readonly TemporaryFolder _folder = new("caspaxos-set-aside-");
    private readonly Guid _cluster = Guid.NewGuid();
    private readonly SetAsideStores _stores;

    public SetAsideTests()
    {
        _stores = new(_folder.PathOf("registers.db"));
        Array.ForEach([.. Names, "notes.txt"], name => File.WriteAllText(_folder.PathOf(name), name));
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_files_of_the_store_move_unchanged_and_no_others_and_none_is_overwritten()
    {
        var incarnation = Guid.NewGuid();

        var first = _stores.Move(_cluster, incarnation);
        File.WriteAllText(_folder.PathOf("registers.db"), "put back");
        var second = _stores.Move(_cluster, incarnation);

        Assert.Equal([first, second], _stores.List(_cluster).Order());
        Assert.Equal(Names, Names.Select(name => File.ReadAllText(Path.Combine(first, name))));
        Assert.Empty(_stores.List(Guid.NewGuid()));
        Assert.Equal([_folder.PathOf("notes.txt")], Directory.GetFiles(_folder.PathOf()));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(3)]
    public void A_move_that_a_crash_has_interrupted_is_finished_and_a_later_store_stays(int moved)
    {
        var moving = Directory.CreateDirectory(_folder.PathOf($"set-aside-{_cluster:n}-x-1.moving")).FullName;
        Array.ForEach(Names[..moved], name => File.Move(_folder.PathOf(name), Path.Combine(moving, name)));
        Assert.Empty(_stores.List(_cluster));

        _stores.Finish();
        Assert.False(StoreFiles.Exist(_folder.PathOf("registers.db")));
        File.WriteAllText(_folder.PathOf("registers.db"), "new");
        _stores.Finish();

        var kept = Assert.Single(_stores.List(_cluster));
        Assert.Equal(Names, Names.Select(name => File.ReadAllText(Path.Combine(kept, name))));
        Assert.Equal("new", File.ReadAllText(_folder.PathOf("registers.db")));
    }
}
