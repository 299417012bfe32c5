using CasPaxos.Copies;
using CasPaxos.Following;
using CasPaxos.Partitions;

namespace CasPaxos.Registers.Following;

/// <summary>A register that may have changed.</summary>
internal sealed class NamedKey(RegisterKey key)
{
    public RegisterKey Key => key;

    /// <summary>The highest ballot that a store has named.</summary>
    public Ballot Ballot { get; set; }

    /// <summary>The rows that this pass has read so far.</summary>
    public List<SeenRow> Rows { get; } = [];

    public bool IsDamaged { get; set; }

    public LedgerEntry? Entry { get; set; }
}

/// <summary>Collects the registers that a step of a pass must settle.</summary>
internal sealed class NamedKeys(Configuration configuration, IFollowerTarget target)
{
    private readonly Dictionary<RegisterKey, NamedKey> _keys = [];

    public IReadOnlyCollection<NamedKey> All => _keys.Values;

    public NamedKey Add(RegisterKey key) => _keys.TryGetValue(key, out var known) ? known : _keys[key] = new(key);

    /// <summary>Returns null for a key that the target does not cover, and for a leftover (rule P8).</summary>
    public NamedKey? Add(int slot, CopiedRow row)
    {
        if (!target.Covers(row.Key) || configuration.IsLeftover(row.Key, slot))
        {
            return null;
        }

        var named = Add(row.Key);
        named.Ballot = Ballot.Max(named.Ballot, row.Accepted);
        return named;
    }
}
