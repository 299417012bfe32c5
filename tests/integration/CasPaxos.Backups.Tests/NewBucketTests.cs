using System.Net;
using System.Text;
using CasPaxos.Increments;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Backups.Tests;

/// <summary>A silo without a key, and a bucket that lists at most one file, of an earlier cluster.</summary>
[Collection(nameof(Environment))]
public sealed class NewBucketTests : IDisposable
{
    private readonly TestScope _scope = new();
    private readonly HttpListener _bucket = new();
    private readonly RecordingLogger _log = new();
    private int _uploads;

    public void Dispose()
    {
        _scope.Dispose();
        _bucket.Close();
        _log.Dispose();
    }

    [Theory]
    [InlineData(null, "", false)]
    [InlineData(true, "", false)]
    [InlineData(false, "", true)]
    [InlineData(null, "#unencrypted", true)]
    public async Task A_backup_without_a_key_is_written_only_by_choice_or_if_it_exists(
        bool? wasEncrypted, string choice, bool writes)
    {
        ObjectServer.S3Credentials.ToList().ForEach(one => Environment.SetEnvironmentVariable(one.Key, one.Value));
        var port = _scope.NextPort();
        _bucket.Prefixes.Add($"http://127.0.0.1:{port}/");
        _bucket.Start();
        _ = AnswerAsync(wasEncrypted);

        var silo = await _scope.StartSiloAsync(silo => silo
            .ConfigureLogging(logging => logging.AddProvider(_log))
            .Configure<CasPaxosOptions>(options =>
            {
                options.ContinuousBackup = ObjectServer.S3PlaceOf(port) + choice;
                options.ContinuousBackupInterval = TimeSpan.FromSeconds(1);
            }));
        await Eventually.HoldsAsync(() => Task.FromResult(Volatile.Read(ref _uploads) > 0
            || (_log.Messages.Any(static text => text.Contains("needs a key"))
                && silo.Get<ContinuousWatch>().Health is { Degrades: true })));

        Assert.Equal(writes, _uploads > 0);
        Assert.Equal(choice is "", $"{silo.Get<SetupReporter>().Describe().BackupProblem}".Contains("needs a key"));
    }

    private async Task AnswerAsync(bool? wasEncrypted)
    {
        var file = new ChainFile(ChainFile.FolderOf(Guid.NewGuid()), 1, DateTimeOffset.UnixEpoch, new('a', 16), null)
        {
            IsEncrypted = wasEncrypted == true,
        };
        while (_bucket.IsListening)
        {
            var exchange = await _bucket.GetContextAsync();
            await exchange.Request.InputStream.CopyToAsync(Stream.Null);
            Interlocked.Add(ref _uploads, exchange.Request.HttpMethod == "PUT" ? 1 : 0);
            var listed = wasEncrypted is not null && exchange.Request.QueryString["prefix"]?.Count('/') == 1
                ? $"<Contents><Key>our shop/{file.Name}</Key><Size>7</Size></Contents>"
                : "";
            exchange.Response.Close(
                Encoding.UTF8.GetBytes($"<ListBucketResult>{listed}</ListBucketResult>"), willBlock: true);
        }
    }
}
