using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Asks the running silos through a register whether they can use the members after a change. So a command needs no
/// gateway. Only a silo that would have no quorum holds the change up. One that is dead is silent.
/// </summary>
/// <param name="note">Gets what the operator should know meanwhile.</param>
internal sealed class RollCall(Action<string> note)
{
    /// <summary>How often a silo looks for a question.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>How long a command waits for objections to be withdrawn, and a silo tries again.</summary>
    public static readonly TimeSpan PatienceDefault = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>The time for a silo to find the question, and to object or to say that it is still trying.</summary>
    public TimeSpan Window { get; init; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc cref="PatienceDefault"/>
    public TimeSpan Patience { get; init; } = PatienceDefault;

    /// <summary>Returns when no silo objects. Warns of those that will lack the new member.</summary>
    /// <exception cref="ClusterException">A silo still objects, or another change is being checked.</exception>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public async Task AskAsync(RegisterClient registers, RollCallQuestion question, CancellationToken cancellationToken)
    {
        var (record, time) = (RollCallQuestion.In(registers), registers.Time);
        note("Asking the running silos whether they can use the members after the change.");
        await record.UpdateAsync(
            found => question.YieldsTo(found, Window + Patience) ? null : question, cancellationToken);
        for (var asked = time.GetTimestamp(); ;)
        {
            await Task.Delay(Pause, time, cancellationToken);
            var waited = time.GetElapsedTime(asked); // Before the read, so that a slow one hides no objection.
            var (found, _) = await record.ReadAsync(cancellationToken);
            if (found is null || !found.IsLike(question))
            {
                throw new ClusterException(
                    "Another command is checking another change of the members. Wait until it has ended.",
                    mayPass: true);
            }

            var isHeldUp = found.Objections.Any(static one => !one.KeepsQuorum);
            if (found.Id != question.Id)
            {
                (question, asked) = (found, time.GetTimestamp()); // The same command runs twice.
            }
            else if (waited >= Window && !isHeldUp)
            {
                Warn(found.Objections);
                return;
            }
            else if (waited >= Patience && isHeldUp)
            {
                throw new ClusterException(Explain(found), mayPass: true);
            }
        }
    }

    private static string Explain(RollCallQuestion question)
    {
        var objections = question.Objections.Where(static one => !one.KeepsQuorum).ToList();
        var (first, others) = (objections[0], objections.Skip(1).Select(static one => one.Silo));
        var problem = first.Problem ?? "has had no answer from the members after the change.";
        var more = others.Any() ? $" These silos object too: {string.Join(", ", others)}." : "";
        return question.Rejoin is not null
            ? $"silo {first.Silo} {problem}{more} Let the addresses of all silos lead to the same database."
            : $"Silo {first.Silo} {problem}{more} Give the store a login that the silo has, or correct the silo's " +
                "settings or the network. Then repeat the command. --ignore-silos begins the change anyway.";
    }

    private void Warn(IReadOnlyList<Objection> silos)
    {
        if (silos is [var first, ..])
        {
            var others = string.Join(", ", silos.Skip(1).Select(static one => one.Silo));
            note($"Warning: silo {first.Silo} {first.Problem}{(others is "" ? "" : $" Nor can {others}.")} The other " +
                "replicas still give each silo a quorum, but the loss of one may end it. After the change, give the " +
                "store a login that the silos have, or restart them one by one with the new member in their settings.");
        }
    }
}
