using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Finds large values that cannot be read although all copies of their root are intact.</summary>
internal static class MissingParts
{
    /// <summary>Returns a finding for each copy of such a root.</summary>
    public static async Task<List<Finding>> FindAsync(
        RegisterClient registers, CopyPage page, CancellationToken cancellationToken)
    {
        var findings = new List<Finding>();
        foreach (var copies in page.Registers)
        {
            if (copies.Record is { } record && FindManifest(copies.Key, record.View) is { } manifest
                && await IsIncompleteAsync(registers, copies.Key, record.View.ETag, manifest, cancellationToken))
            {
                findings.AddRange(
                    copies.Rows.Select(row => new Finding(copies.Key.Text, row.Slot, CopyState.Incomplete)));
            }
        }

        return findings;
    }

    private static async Task<bool> IsIncompleteAsync(
        RegisterClient registers, RegisterKey key, ETag root, Manifest manifest, CancellationToken cancellationToken)
    {
        // Only the rows, because an ordinary listing would repair them. A part on any slot is not missing.
        var query = new ListQuery($"{PartKeys.StemOf(key)}{manifest.Id:N}/");
        var found = 0;
        do
        {
            var parts = await registers.Lister.ScanAsync(query, awaited: default, isPatient: false, cancellationToken);
            found += parts.Rows.Count(static rows => rows.Any(static one => !one.Row.AcceptedBallot.IsZero));
            query = query with { After = parts.Next };
        }
        while (query.After is not null);

        return found < manifest.Count
            && await registers.Slots.PeekAsync(key) is Outcome.Applied again
            && again.Current.ETag == root; // Otherwise the value was replaced meanwhile.
    }

    /// <summary>Returns the parts that a register needs; null if it is no root of a large value.</summary>
    public static Manifest? FindManifest(RegisterKey key, Snapshot register)
    {
        try
        {
            return SystemKeys.Contains(key) ? null : LargeValue.Open(register).Manifest;
        }
        catch (FormatException)
        {
            return null; // A newer version can read it.
        }
    }
}
