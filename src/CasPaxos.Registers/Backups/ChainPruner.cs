using CasPaxos.Increments;

namespace CasPaxos.Registers.Backups;

/// <summary>Deletes the files that no kept moment needs. Immutable files do not hold the others up.</summary>
internal sealed class ChainPruner(
    ChainStore store, TimeSpan interval, TimeProvider time, Action<string, Exception?> warn)
{
    /// <summary>So that deletions delay no increment for long.</summary>
    private const int DeletionsMax = 200;

    private const int RetryIntervals = 10;

    /// <summary>A storage that is away takes long over each refusal.</summary>
    private static readonly TimeSpan FailingMax = TimeSpan.FromSeconds(20);

    /// <summary>When the storage last refused to delete each file.</summary>
    private readonly Dictionary<ChainFile, long> _refused = [];

    /// <summary>How many unneeded files the storage has refused to delete.</summary>
    public int Refused => _refused.Count;

    /// <param name="unneeded">The result of <see cref="ChainFolder.FindUnneeded"/>.</param>
    /// <param name="stop">Stops the work.</param>
    /// <returns>The files that are gone.</returns>
    public async Task<List<ChainFile>> DeleteAsync(List<ChainFile> unneeded, CancellationToken stop)
    {
        _refused.Keys.Except(unneeded).ToList().ForEach(gone => _refused.Remove(gone));
        var retries = _refused.Where(one => time.GetElapsedTime(one.Value) >= RetryIntervals * interval)
            .OrderBy(static one => one.Value).Select(static one => one.Key);
        var began = time.GetTimestamp();
        var deleted = new List<ChainFile>();
        var hasWarned = false;
        foreach (var file in unneeded.Except(_refused.Keys).Concat(retries).Take(DeletionsMax).ToList())
        {
            try
            {
                await store.DeleteAsync(file, stop);
                _refused.Remove(file);
                deleted.Add(file);
            }
            catch (IOException failure)
            {
                if (!hasWarned && !_refused.ContainsKey(file))
                {
                    hasWarned = true;
                    warn($"Old files cannot be deleted, such as {file.Name}. {failure.Message}", failure);
                }

                _refused[file] = time.GetTimestamp();
                if (time.GetElapsedTime(began) > FailingMax)
                {
                    break;
                }
            }
        }

        return deleted;
    }
}
