namespace CasPaxos.Orleans.Zones;

/// <summary>Reads the setting <c>Zone</c> of a silo or a client.</summary>
internal static class ZoneName
{
    /// <summary>Returns null for no zone. A variable that Kubernetes cannot fill is empty.</summary>
    public static string? Of(string? setting) => setting?.Trim() is [_, ..] zone ? zone : null;

    /// <summary>Returns the zone's number in Orleans' <see cref="MembershipEntry.FaultZone"/>; 0 for no zone.</summary>
    public static int NumberOf(string? setting) =>
        Of(setting) is { } zone ? Math.Max(1, (int)(StableHash.ComputeHash(zone) >> 1)) : 0;
}
