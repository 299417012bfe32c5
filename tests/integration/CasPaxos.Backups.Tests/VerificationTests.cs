using CasPaxos.Increments;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

public sealed class VerificationTests : IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly ChainFile Base = new("", 1, DateTimeOffset.UnixEpoch, new('a', 16), Parent: null);

    private readonly MemoryStorage _storage = new();
    private readonly ChainStore _store;
    private readonly ChainVerifier _verifier;

    public VerificationTests()
    {
        _store = new ChainStore(_storage);
        _verifier = new(_store, new(Minute, Minute, Minute, 100_000, () => null), TimeProvider.System, (_, _) => { });
    }

    [Fact]
    public async Task One_bad_transfer_marks_no_file()
    {
        await WriteAsync();
        var reads = 0;
        _storage.OnRead = bytes => reads++ == 0 ? bytes[..20] : bytes;

        Assert.Equal(Base.Moment, (await StepAsync(2)).Verified);
        Assert.Equal([Base.Name], _storage.Files.Keys);
    }

    [Fact]
    public async Task A_file_whose_key_is_gone_is_neither_verified_nor_called_damaged()
    {
        using var folder = new TemporaryFolder("caspaxos-keys-");
        await File.WriteAllTextAsync(folder.PathOf("key"), $"{Guid.NewGuid():n}");
        var keys = _store.Keys = BackupKeys.Read(folder.PathOf("key"));
        await WriteAsync();
        _store.Keys = null;

        Assert.Null((await StepAsync(4)).Verified);
        Assert.True(_verifier.IsStuck);
        Assert.Single(_storage.Files);

        _store.Keys = keys;
        Assert.Equal(Base.Moment, (await StepAsync(2)).Verified);
        Assert.False(_verifier.IsStuck);
    }

    [Fact]
    public void A_large_backup_is_read_once_a_week_and_a_small_one_at_eight_files_a_minute()
    {
        var files = Enumerable.Range(1, 100).Select(i => Base with { Number = i, Bytes = 500 }).ToList();
        Assert.Equal(
            [98, 99, 100, 1, 2, 3, 4, 5],
            new ChainRotation(Minute).Take(files, files[96].Name).Select(file => file.Number));

        files = files.ConvertAll(file => file with { Bytes = 1_000_000_000 });
        var rotation = new ChainRotation(Minute);
        var read = new List<ChainFile>();
        for (var minute = 0; minute < 7 * 24 * 60; minute++)
        {
            read.AddRange(rotation.Take(files, read.LastOrDefault()?.Name));
        }

        Assert.Equal(files, read);
    }

    public void Dispose()
    {
        _store.Dispose();
        _storage.Dispose();
    }

    private async Task WriteAsync()
    {
        var header = new ExportHeader(ExportHeader.FormatNow, ExportKind.Backup, Guid.NewGuid(), Base.Moment, "", 0)
        {
            Moment = Base.Moment,
            Link = new(Base.Id, Parent: null),
        };
        var content = new ExportContent(header, Array.Empty<ExportLine>());
        await _store.WriteAsync(Base, content, new Pace(TimeProvider.System), logs: null, default);
    }

    private async Task<ChainState> StepAsync(int times)
    {
        var state = new ChainState();
        for (var step = 0; step < times; step++)
        {
            state = await _verifier.StepAsync(new(await _store.ListAsync("", default)), state, default);
            await _verifier.Work;
        }

        return state;
    }
}
