using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Sqlite.Tests;

public sealed class SalvageTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-survivor-");

    private string StoreFile => Path.Combine(_folder.FullName, "registers.db");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_rows_on_both_sides_of_a_damaged_page_are_saved_and_the_file_stays_as_it_is()
    {
        var options = new SqliteAcceptorOptions { Path = StoreFile, AllowAnyFileSystem = true, GenerationBytes = 4096 };
        var (configuration, _) = await ClusterSlots.InitializeAsync(
            [new SqliteSlotStore(options, 0)], new ClusterInit(null, null, false, true), default);
        await using (var acceptor = new SqliteAcceptor(options, configuration, 0, new SlotServers(true)))
        {
            var client = new RegisterClient(configuration, [acceptor]);
            foreach (var batch in Enumerable.Range(0, 3000).Chunk(50))
            {
                await Task.WhenAll(
                    batch.Select(i => client.Register<int>(new RegisterKey($"k{i:0000}")).WriteAsync(i)));
            }
        }

        const byte Leaf = 10; // The first byte of a page with rows, in a table without row ids.
        var pages = (await File.ReadAllBytesAsync(StoreFile)).Chunk(4096).ToList();
        pages.FindAll(page => page[0] == Leaf && page.AsSpan().IndexOf("k150"u8) >= 0).ForEach(page => page[2000]++);
        byte[] damaged = [.. pages.SelectMany(page => page)];
        await File.WriteAllBytesAsync(StoreFile, damaged);

        var (before, after) = (await SalvageAsync(after: null), await SalvageAsync(new RegisterKey("k1999")));

        Assert.Equal(1000, before.Count(line => line.Value is not null));
        Assert.Contains("ALL LATER REGISTERS", before[^1].Unreadable);
        Assert.Equal(1000, after.Count(line => line.Value is not null));
        Assert.Equal(damaged, await File.ReadAllBytesAsync(StoreFile));
    }

    private async Task<List<ExportLine>> SalvageAsync(RegisterKey? after)
    {
        await using var store = await SurvivingFile.OpenAsync(StoreFile);
        return await new Salvage([store]).ReadAsync("", after, new Pace(TimeProvider.System))
            .SelectMany(page => page).ToListAsync();
    }
}
