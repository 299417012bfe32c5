using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans.Storage;
using static System.FormattableString;

namespace CasPaxos.Orleans.Admin;

/// <summary>One grain of a list.</summary>
/// <param name="Selector">What it may mean.</param>
/// <param name="Text">As the list has it.</param>
/// <param name="Place">Begins a sentence about it, such as "Line 3 of orders.csv".</param>
internal sealed record GrainEntry(GrainSelector Selector, string Text, string Place)
{
    /// <summary>True for a line that is taken as the header, which it is only if no grain has this name.</summary>
    public bool IsHeader { get; init; }
}

/// <summary>Grains that an operator has listed for one undo.</summary>
internal sealed class GrainList
{
    /// <exception cref="AdminException">There are none.</exception>
    public GrainList(IEnumerable<GrainEntry> grains)
    {
        Grains = [.. grains.DistinctBy(static grain => grain.Text)];
        var texts = string.Join('\0', Grains.Select(static grain => grain.Text).Order(StringComparer.Ordinal));
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(texts)), 0, 6);
        Name = Grains.Count(static grain => !grain.IsHeader) is > 0 and var count
            ? Invariant($"the list {hash} of {count} {(count == 1 ? "grain" : "grains")}")
            : throw new AdminException(AdminFailure.NotFound, "Nothing was changed. The list has no grains.");
    }

    public List<GrainEntry> Grains { get; }

    /// <summary>The same for each run with this list, and for the one that takes it back.</summary>
    public string Name { get; init; }

    /// <summary>True if an earlier run has found all grains. It may have deleted all that shows some of them.</summary>
    public bool IsProven { get; set; }
}
