using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// One generation of <see cref="RecentRows"/>. It keeps its keys in order, so a scan visits only those of its page, and
/// the writer never stops to sort them all. Not safe for concurrent use.
/// </summary>
internal sealed class RecentGeneration
{
    private readonly Dictionary<RegisterKey, AcceptorRow?> _rows = [];
    private readonly SortedSet<RegisterKey> _keys = [];

    /// <summary>The rows, in any order; null for a deleted one.</summary>
    public IReadOnlyDictionary<RegisterKey, AcceptorRow?> Rows => _rows;

    public void Set(RegisterKey key, AcceptorRow? row)
    {
        _rows[key] = row;
        if (_rows.Count > _keys.Count)
        {
            _keys.Add(key);
        }
    }

    public void Remove(RegisterKey key)
    {
        _rows.Remove(key);
        _keys.Remove(key);
    }

    public KeyValuePair<RegisterKey, AcceptorRow?>[] ToOrderedArray() =>
        [.. _keys.Select(key => KeyValuePair.Create(key, _rows[key]))];

    /// <summary>Copies the first rows in the range of a request, over those that the target has.</summary>
    /// <returns>The last key that was copied, if further rows follow; otherwise null.</returns>
    public RegisterKey? CopyTo(Dictionary<RegisterKey, AcceptorRow?> target, ScanRequest range, int most)
    {
        RegisterKey? last = null;
        foreach (var key in KeysFrom(range).SkipWhile(key => key == range.After))
        {
            if (key > range.Through || !key.Text.StartsWith(range.Prefix, StringComparison.Ordinal))
            {
                break;
            }

            if (most-- == 0)
            {
                return last;
            }

            (target[key], last) = (_rows[key], key);
        }

        return null;
    }

    private SortedSet<RegisterKey> KeysFrom(ScanRequest range)
    {
        var hasPrefix = RegisterKey.TryFromUtf8(Encoding.UTF8.GetBytes(range.Prefix), out var prefix);
        return (hasPrefix && !(range.After > prefix) ? prefix : range.After) is not { } first ? _keys
            : _keys.Count > 0 && first <= _keys.Max ? _keys.GetViewBetween(first, _keys.Max)
            : [];
    }
}
