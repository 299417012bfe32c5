using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// How long an operation of a provider may take: a fixed time, or as long as the quorum answers. The second is no
/// <see cref="TimeSpan"/>, so nobody can calculate with it or set a timer to it.
/// </summary>
/// <param name="Fixed">The time; null to wait while the quorum answers.</param>
internal readonly record struct TimeLimit(TimeSpan? Fixed)
{
    /// <summary>
    /// Waits up to <see cref="Deadline.BusyMax"/> for a quorum that answers other operations, so that a burst fails no
    /// call. But it waits only <see cref="Deadline.SilenceMax"/> for one that answers nothing.
    /// </summary>
    public static TimeLimit WhileQuorumAnswers => new(Fixed: null);

    /// <summary>The time for a wait that cannot see whether the quorum answers others.</summary>
    public TimeSpan Blind => Fixed ?? Deadline.SilenceMax;

    public static implicit operator TimeLimit(TimeSpan time) => new(time);

    /// <summary>Reads a timeout that <see cref="TimeoutFor"/> may have made.</summary>
    public static TimeLimit OfTimeout(TimeSpan timeout) =>
        timeout == Deadline.PatientArgument ? WhileQuorumAnswers : timeout;

    /// <summary>True if an operation of this client waits while the quorum answers.</summary>
    public bool IsPatientWith(IRegisterClient client) => Fixed is null && SeesQuorum(client);

    /// <summary>Returns the timeout to pass to <see cref="IRegisterClient.ExecuteAsync"/> of this client.</summary>
    public TimeSpan TimeoutFor(IRegisterClient client) => IsPatientWith(client) ? Deadline.PatientArgument : Blind;

    /// <summary>
    /// Only proposers in this process can tell silence from a queue. This does not look through the decorators of an
    /// application, because those may use their timeout as a time.
    /// </summary>
    private static bool SeesQuorum(IRegisterClient client) =>
        client is HostedRegisters || (client is IGatedRegisters gated && SeesQuorum(gated.Ungated));
}

/// <summary>Registers that only hold calls back before they pass them on, with their timeouts.</summary>
internal interface IGatedRegisters
{
    IRegisterClient Ungated { get; }
}
