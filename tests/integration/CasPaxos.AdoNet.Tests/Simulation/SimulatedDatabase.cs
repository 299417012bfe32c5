using System.Collections.Immutable;
using CasPaxos.Simulation;

namespace CasPaxos.AdoNet.Tests;

/// <summary>The tables after one commit.</summary>
internal sealed record TableVersion(Head Head, ImmutableDictionary<RegisterKey, StoredRow> Rows)
{
    /// <summary>True if a crash has undone it.</summary>
    public bool IsLost { get; set; }
}

/// <summary>
/// A database like InnoDB: readers see a commit before it is on disk, and a crash undoes such commits.
/// </summary>
internal sealed class SimulatedDatabase(Head first, TimeProvider time, SimulationRandom random)
{
    private int _starts;

    public List<TableVersion> Versions { get; } = [new(first, ImmutableDictionary<RegisterKey, StoredRow>.Empty)];

    /// <summary>The index of the latest version on disk.</summary>
    public int Durable { get; private set; }

    public int Conflicts { get; private set; }

    private TableVersion Now => Versions[^1];

    public Connection Connect() => new(this, _starts);

    /// <summary>Restarts the server. Its clearance gives the head a new generation.</summary>
    public void Crash()
    {
        Versions[(Durable + 1)..].ForEach(static version => version.IsLost = true);
        var kept = Versions[Durable];
        var state = kept.Head.State with { Hold = null };
        Versions.Add(kept with { Head = kept.Head with { Generation = random.NextInt64(), State = state } });
        (Durable, _starts) = (Versions.Count - 1, _starts + 1);
    }

    private Task DelayAsync() =>
        Task.Delay(TimeSpan.FromMilliseconds(random.Chance(0.1) ? 25 : random.Between(1, 3)), time);

    internal sealed class Connection(SimulatedDatabase database, int start) : IReplicaTables
    {
        /// <summary>The indexes of the versions that it has committed.</summary>
        public List<int> Commits { get; } = [];

        private TableVersion Now => database.Now;

        public async Task<TableRows> ReadAsync(IReadOnlyCollection<RegisterKey> keys)
        {
            await ArriveAsync();
            var read = new TableRows(Now.Head, [.. keys.Where(Now.Rows.ContainsKey).Select(key => Now.Rows[key])]);
            await database.DelayAsync();
            return read;
        }

        public async Task<bool> WriteAsync(Head head, IReadOnlyList<RowWrite> rows)
        {
            await ArriveAsync();

            // As in the statement for MySQL, a row that is missing is inserted, whatever its stamp is.
            var holds = head.Generation == Now.Head.Generation && rows.All(
                row => !Now.Rows.TryGetValue(row.Stored.Key, out var old) || old.Stamp + 1 == row.Stored.Stamp);
            return holds
                ? await CommitAsync(Now with { Rows = Now.Rows.SetItems(rows.Select(ToStored)) })
                : Conflict();
        }

        public async Task<bool> ReplaceHeadAsync(Head head, Head next, IReadOnlyList<StoredRow> erased)
        {
            await ArriveAsync();
            var same = erased.Where(row => Now.Rows.GetValueOrDefault(row.Key).Stamp == row.Stamp).ToList();
            return head.Generation == Now.Head.Generation
                ? await CommitAsync(new(next, Now.Rows.RemoveRange(same.Select(static row => row.Key))))
                    && same.Count == erased.Count
                : Conflict();
        }

        public async Task FlushAsync()
        {
            await ArriveAsync();
            await SyncAsync();
        }

        private KeyValuePair<RegisterKey, StoredRow> ToStored(RowWrite write)
        {
            var (key, _, row) = write.Stored;
            var value = write.KeepsValue ? Now.Rows.GetValueOrDefault(key).Row?.Value ?? default : row.Value;
            return new(key, write.Stored with { Row = row with { Value = value } });
        }

        private bool Conflict()
        {
            database.Conflicts++;
            return false;
        }

        private async Task<bool> CommitAsync(TableVersion version)
        {
            Commits.Add(database.Versions.Count);
            database.Versions.Add(version);
            await SyncAsync();
            return true;
        }

        private async Task SyncAsync()
        {
            var through = database.Versions.Count - 1;
            await ArriveAsync();
            database.Durable = Math.Max(database.Durable, through);
            await database.DelayAsync();
        }

        private async Task ArriveAsync()
        {
            await database.DelayAsync();
            if (start != database._starts)
            {
                throw new IOException("The server has crashed.");
            }
        }
    }
}
