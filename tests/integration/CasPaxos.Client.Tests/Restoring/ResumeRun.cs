using CasPaxos.Orleans.Admin;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests.Restoring;

/// <summary>
/// One seed. An encrypted backup file is interrupted, cut off by kills, and continued, sometimes without its key. Each
/// run must keep what the last one has saved, and the complete file must have each register once.
/// </summary>
internal sealed class ResumeRun(SimulationRandom random, string path, BackupKeys keys)
{
    private static readonly ExportHeader Header = new(1, ExportKind.Backup, Guid.Empty, default, "", 0);

    private readonly List<ExportLine> _lines =
    [
        .. Enumerable.Range(100, 150).Select(
            key => ExportLine.Of(new($"{key}"), new(random.NextGuid(), 1), new byte[random.Next(3000)])),
    ];

    private int _resumes;

    private string Partial => $"{path}.partial";

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Resumes) Run(long seed)
    {
        using var folder = new Testing.TemporaryFolder("caspaxos-resume-");
        File.WriteAllText(folder.PathOf("key"), $"{seed:x32}");
        var run = new ResumeRun(new(seed), folder.PathOf("backup"), BackupKeys.Read(folder.PathOf("key")));
        return (Task.Run(run.RunAsync).GetAwaiter().GetResult(), run._resumes);
    }

    private async Task<string?> RunAsync()
    {
        for (var saved = 0L; ;)
        {
            using (var file = new ExportFile(path, Header, resume: true, keys))
            {
                if (file.Tally.Bytes < saved)
                {
                    return "saved lines are lost";
                }

                _resumes += file.Tally.Last is null ? 0 : 1;
                if (await TryFinishAsync(file))
                {
                    return IsWhole() ? null : "the file is damaged";
                }

                saved = file.Tally.Bytes;
            }

            saved = random.Chance(0.5) ? Kill() : saved;
            if (saved > 0 && random.Chance(0.3) && !SurvivesWithoutKey())
            {
                return "saved lines are lost for lack of a key";
            }
        }
    }

    private async Task<bool> TryFinishAsync(ExportFile file)
    {
        var rest = _lines.FindAll(line => !(new RegisterKey(line.Key!) <= file.Tally.Last));
        try
        {
            await file.Writer.BeginAsync(Header, default);
            await file.Writer.FinishAsync(ReadPages().ToAsyncEnumerable(), new(TimeProvider.System), default);
            await file.CompleteAsync(default);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }

        IEnumerable<IReadOnlyList<ExportLine>> ReadPages() =>
            rest.Chunk(10).Select(page => random.Chance(0.15) ? throw new TimeoutException() : page);
    }

    /// <returns>The bytes that are certain to be left: the whole chunks, without the line that they end in.</returns>
    private long Kill()
    {
        using var file = File.OpenWrite(Partial);
        file.SetLength(Math.Max(0, file.Length - random.Between(1, BackupCipher.ChunkBytes)));
        var chunks = (file.Length - BackupCipher.HeaderBytes) / (BackupCipher.ChunkBytes + BackupCipher.TagBytes);
        return (chunks * BackupCipher.ChunkBytes) - 5000;
    }

    private bool SurvivesWithoutKey()
    {
        var before = File.ReadAllBytes(Partial);
        try
        {
            new ExportFile(path, Header, resume: true).Dispose();
            return false;
        }
        catch (AdminException)
        {
            return before.SequenceEqual(File.ReadAllBytes(Partial));
        }
    }

    private bool IsWhole()
    {
        try
        {
            using var file = File.OpenRead(path);
            using var plain = new DecryptingStream(file, keys);
            using var reader = new ExportReader(plain);
            return reader.ReadAll().Select(static line => line.Etag).SequenceEqual(_lines.Select(line => line.Etag));
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }
}
