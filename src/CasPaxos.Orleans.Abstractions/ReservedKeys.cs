using CasPaxos.Coordination;

namespace CasPaxos.Orleans;

/// <summary>
/// The keys that hold the state of Orleans itself. A change of it there can stop or mislead silos. So these keys are
/// closed to clients of the service and to HTTP, unless <c>CasPaxosOptions.ClientsMayUseReservedKeys</c> opens them
/// (rule 25).
/// </summary>
public static class ReservedKeys
{
    /// <summary>Membership tables.</summary>
    public const string Membership = "membership/";

    /// <summary>Reminders.</summary>
    public const string Reminders = "reminders/";

    /// <summary>Grain directories.</summary>
    public const string Directory = "directory/";

    /// <summary>Grain states, unless their storage has another prefix; see <c>KeyPrefix</c>.</summary>
    public const string Grains = "grains/";

    /// <summary>The locks of single activations, and the leases of queue balancers.</summary>
    public const string Locks = CoordinationKeys.Locks + CoordinationKeys.Reserved;

    /// <summary>The sessions of these <see cref="Locks"/>.</summary>
    public const string Sessions = CoordinationKeys.Sessions + CoordinationKeys.Reserved;

    /// <summary>Logs, and with them streams, event sourcing and journals.</summary>
    public const string Logs = "caspaxos/logs/";

    /// <summary>The prefixes of all reserved keys.</summary>
    public static IReadOnlyList<string> Prefixes { get; } =
        [Membership, Reminders, Directory, Grains, Locks, Sessions, Logs];

    /// <summary>The prefixes of keys that describe running processes. An import leaves them out.</summary>
    internal static IReadOnlyList<string> OfProcesses { get; } =
        [Membership, Directory, CoordinationKeys.Sessions, CoordinationKeys.Locks];
}
