using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests;

public sealed class KillTests
{
    /// <summary>The command <c>kills</c> of this project kills any number of processes.</summary>
    [Fact] // T-A1, T-A2, T-A9
    [Trait("Category", "Slow")]
    public async Task Kill_9_at_every_step_of_a_commit_loses_nothing_that_was_answered_and_shows_no_half()
    {
        var answered = await Kills.RunAsync(lives: 50, seed: 1);

        Assert.True(answered > 50, $"{answered} batches");
    }

    /// <summary>
    /// The background task syncs the log while the writer has not written all its frames. If the process is killed
    /// then, these frames were never durable, so their loss is no damage.
    /// </summary>
    [Fact]
    public void A_frame_that_was_not_written_when_another_thread_synced_the_log_does_not_count_as_lost()
    {
        var folder = Directory.CreateTempSubdirectory("caspaxos-sqlite-");
        var path = Path.Combine(folder.FullName, "registers.db");
        using (var held = StoreLock.Take(path))
        using (var disk = new FaultyFiles())
        using (var files = new CheckedFiles(held, disk))
        using (var writer = Connection.Create(path, files, cacheBytes: 1 << 20))
        using (var other = Connection.Open(path, files, cacheBytes: 1 << 20))
        {
            writer.Execute("CREATE TABLE t (x)");
            List<string?> damages = [];
            disk.Fail = step =>
            {
                if (damages.Count == 0
                    && step.Kind == StepKind.Write
                    && LogFormat.FrameWithPageAt(step.Offset + LogFormat.FrameHeadBytes) is not null)
                {
                    damages.Add("the checkpoint did not end");
                    other.Checkpoint(Checkpoint.Beside);
                    damages[0] = LogWalk.FindDamage($"{path}-wal", held.ReadNote());
                }

                return null;
            };

            writer.Execute("INSERT INTO t VALUES (1)");

            Assert.Equal([null], damages);
        }

        folder.Delete(recursive: true);
    }
}
