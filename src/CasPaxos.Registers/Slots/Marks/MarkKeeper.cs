using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Slots.Marks;

/// <summary>
/// The rules that keep a slot from serving after its database has lost writes, where a driver reconnects unseen (rule
/// 5, trap T-A12). Each process has one instance for a slot. Storage, witnesses and time are inputs.
/// </summary>
/// <remarks>
/// A write is answered only when other slots have stored a mark that follows it. So a database on another server, such
/// as a promoted standby, lacks no confirmed write if it has the marks that all other members know.
/// <para>
/// This process is a witness too: it knows the marks that it has raised or heard of. It does not learn marks by reading
/// them, because InnoDB shows a write that a crash can still undo.
/// </para>
/// </remarks>
/// <param name="incarnation">The slot.</param>
/// <param name="ownOpening">An opening that no other process uses.</param>
/// <param name="records">The slot's database.</param>
/// <param name="witnesses">The other slots.</param>
/// <param name="startStep">Returns the deadline for one step of a check.</param>
internal sealed class MarkKeeper(
    Guid incarnation,
    Guid ownOpening,
    IMarkRecords records,
    IWitnessCalls witnesses,
    Func<CancellationTokenSource> startStep)
{
    private const string Lost =
        "its database lacks writes that it has confirmed. It was restored to an earlier state, or a standby that " +
        "lagged behind was promoted, or another copy of it has served. It has lost promises and will not serve " +
        "again. If the original database still exists, put it back. Otherwise replace the replica by an empty one " +
        "(docs/runbooks/leave-grain-storage.md).";

    private readonly Lock _gate = new();
    private volatile IReadOnlyList<OpeningMark> _known = [];

    /// <summary>Asks the other slots whether this one may serve.</summary>
    /// <param name="members">The team of the slot; null if no configuration is known.</param>
    /// <exception cref="AcceptorUnavailableException">The store has lost writes, or does not answer.</exception>
    public async Task<MarkClearance> CheckAsync(Configuration? members)
    {
        using var first = startStep();
        var server = await records.NameServerAsync(first.Token);
        var recorded = await records.ReadServerAsync(first.Token);
        var isMoved = recorded.Value is { } before && before != server;

        using var second = startStep();
        var answers = await witnesses.CallAsync(
            mark: null, some => !isMoved && Suffice(members, some), Remember, second.Token);

        using var last = startStep();
        await ReadAsync(last.Token);

        // Silos share an opening, so that the marks stay few. But if a slot is absent, this store may be an old copy,
        // and must not reach the marks of the original by raising them. Nor may the original reach those of a copy.
        var opening = answers.IsComplete && !isMoved ? incarnation : ownOpening;
        var clearance = new MarkClearance(server, opening, members, isMoved, FindWait(members, answers.Team, isMoved));
        if (clearance is { Wait: null, IsMoved: true })
        {
            clearance = clearance with { Wait = await MarkMoveAsync(clearance, last.Token) };
        }

        if (clearance.Wait is null && recorded.Value != server)
        {
            using var recording = startStep();
            await recorded.TryReplaceAsync(server, recording.Token); // Another silo may just have done so.
        }

        return clearance;
    }

    /// <summary>Lets enough other slots store a mark that follows all writes so far.</summary>
    /// <exception cref="AcceptorUnavailableException">These writes must not be answered.</exception>
    public async Task MarkAsync(MarkClearance clearance, CancellationToken deadline)
    {
        var mark = await RaiseAsync(clearance, deadline);
        var told = await witnesses.CallAsync(mark, some => Suffice(clearance.Members, some), Remember, deadline);
        if (!Suffice(clearance.Members, told.Team))
        {
            throw records.Refusal("too few other replicas have stored its mark. Bring them back.");
        }
    }

    /// <summary>Checks, before a batch is answered, that the database is the one that it began with.</summary>
    /// <exception cref="AcceptorUnavailableException">The answers must be withheld.</exception>
    public async Task ConfirmAsync(MarkClearance began, CancellationToken deadline)
    {
        await ReadAsync(deadline);
        await RequireServerAsync(began, deadline);
    }

    /// <summary>Checks that this slot can vouch for another one. Two standbys may have lost the same marks.</summary>
    /// <exception cref="AcceptorUnavailableException">It has moved, and does not serve yet.</exception>
    public async Task RequireUnmovedAsync(CancellationToken deadline)
    {
        if ((await records.ReadServerAsync(deadline)).Value is { } recorded
            && recorded != await records.NameServerAsync(deadline))
        {
            throw records.Refusal("its database is on another server than before, and is not confirmed yet.");
        }
    }

    /// <summary>Reads the marks. Ends the service of the store if it lacks one that this process knows.</summary>
    /// <exception cref="AcceptorUnavailableException">The store has lost writes, or does not answer.</exception>
    public async Task<Revision<StoredMarks>> ReadAsync(CancellationToken deadline)
    {
        while (true)
        {
            var known = _known; // Before the read, because marks rise in the meantime.
            var record = await records.ReadMarksAsync(deadline);
            if (record.Value.PutBack is { } ended)
            {
                throw records.Refusal(ended);
            }

            if (Openings.FindForgotten(record.Value.Marks, known) is null)
            {
                return record;
            }

            await EndServiceAsync(record, deadline);
        }
    }

    /// <summary>Raises the mark of an opening. The mark is durable when it is returned.</summary>
    /// <exception cref="AcceptorUnavailableException">The store has lost writes, or does not answer.</exception>
    public async Task<OpeningMark> RaiseAsync(MarkClearance clearance, CancellationToken deadline)
    {
        while (true)
        {
            var record = await ReadAsync(deadline);
            await RequireServerAsync(clearance, deadline); // A standby must not reach a mark that it has lost.
            var (marks, opening) = (record.Value.Marks, clearance.Opening);
            var mark = new OpeningMark(opening, marks.Where(own => own.Opening == opening).Sum(own => own.Mark) + 1);
            if (await record.TryReplaceAsync(new(Openings.Hear(marks, mark)), deadline))
            {
                Remember([mark]);
                return mark;
            }
        }
    }

    /// <summary>Ends the service of the store. If the read was only stale, this write fails.</summary>
    public static Task EndServiceAsync(Revision<StoredMarks> lacking, CancellationToken deadline) =>
        lacking.TryReplaceAsync(lacking.Value with { PutBack = Lost }, deadline);

    /// <summary>
    /// The former server lacks this mark, and sees no move. So each member that it could ask must know the mark.
    /// </summary>
    /// <returns>What the slot still waits for; null if nothing.</returns>
    private async Task<string?> MarkMoveAsync(MarkClearance clearance, CancellationToken deadline)
    {
        var mark = await RaiseAsync(clearance, deadline);
        var told = await witnesses.CallAsync(
            mark, some => FindUnheard(clearance.Members, some).Count == 0, Remember, deadline);
        return FindUnheard(clearance.Members, told.Team) is { Count: > 0 } untold
            ? "its database is on another server than before, and lacks no write. It may serve when all other " +
                $"replicas have stored that. Replica {string.Join(" and replica ", untold.ToList())} could not, for " +
                "example because its database is full or read-only. Repair that. Or run this on the moved database, " +
                $"and never start its former server again: {records.HowToConfirmServer}"
            : null;
    }

    private SlotSet FindUnheard(Configuration? members, IEnumerable<Guid> answered) =>
        members is null ? default : Origins.FindUnheard(members, incarnation, answered);

    /// <summary>Notes marks that were durable in this store.</summary>
    private void Remember(IEnumerable<OpeningMark> marks)
    {
        lock (_gate)
        {
            _known = marks.Aggregate(_known, Openings.Hear);
        }
    }

    private async Task RequireServerAsync(MarkClearance clearance, CancellationToken deadline)
    {
        if (await records.NameServerAsync(deadline) != clearance.Server)
        {
            throw records.Refusal("its database has just moved to another server. Try again.");
        }
    }

    private string? FindWait(Configuration? members, IReadOnlyCollection<Guid> answered, bool isMoved)
    {
        if (isMoved && FindUnheard(members, answered) is { Count: > 0 } unheard)
        {
            return "its database is on another server than before, for example on a promoted standby. It may serve " +
                "when all other replicas have confirmed that it lacks no write. No answer has come from replica " +
                $"{string.Join(" and replica ", unheard.ToList())}. Bring the other replicas back. If you cannot, " +
                "or they have moved too, and the database certainly has every commit of the former server, run this " +
                $"on it: {records.HowToConfirmServer}";
        }

        return Suffice(members, answered)
            ? null
            : "too few other replicas have confirmed that its data is not an old copy. Bring them back.";
    }

    /// <summary>With fewer witnesses, no quorum could include this slot.</summary>
    private bool Suffice(Configuration? members, IEnumerable<Guid> answered) =>
        members is null || Openings.CountMissingVotes(members, incarnation, answered) <= 0;
}

/// <summary>The result of a check of the database.</summary>
/// <param name="Server">See <see cref="IMarkRecords.NameServerAsync"/>.</param>
/// <param name="Opening">The opening whose mark is raised.</param>
/// <param name="Members">The team of the slot; null if no configuration is known.</param>
/// <param name="IsMoved">True if the database has last served on another server.</param>
/// <param name="Wait">What the slot waits for; null if it may serve.</param>
internal sealed record MarkClearance(string Server, Guid Opening, Configuration? Members, bool IsMoved, string? Wait);
