using CasPaxos.Copies;

namespace CasPaxos.Queries.Tests.Simulated;

/// <summary>An acceptor with a journal.</summary>
internal sealed class ModelStore
{
    public SortedDictionary<RegisterKey, CopiedRow> Rows { get; } = [];

    public Dictionary<RegisterKey, Ballot> Promises { get; } = [];

    public List<CopiedRow> Journal { get; } = [];

    /// <summary>The journal is cut before this position.</summary>
    public int First { get; set; }

    public CopiedRow Read(RegisterKey key) => Rows.GetValueOrDefault(key, new(key, Ballot.Zero));

    public bool Accept(CopiedRow row)
    {
        if (row.Accepted < Promises.GetValueOrDefault(row.Key) || row.Accepted <= Read(row.Key).Accepted)
        {
            return false;
        }

        (Rows[row.Key], Promises[row.Key]) = (row, row.Accepted);
        Journal.Add(row with { Value = default });
        return true;
    }

    public void Erase(CopiedRow row)
    {
        if (Read(row.Key).Accepted == row.Accepted && Rows.Remove(row.Key))
        {
            Journal.Add(new(row.Key, Ballot.Zero));
        }
    }
}
