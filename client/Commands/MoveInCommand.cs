using System.CommandLine;
using System.Globalization;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Client;

/// <summary>Shows how far grain states and reminders have moved in from other providers.</summary>
internal static class MoveInCommand
{
    private static readonly Option<bool> Count = new("--count")
    {
        Description = "Also counts the states in the registers, by grain type and state name. This reads all of them.",
    };

    private static readonly Argument<string> Job = new("job") { Description = "The name of a copy job." };

    public static Command Create() => new(
        "move-in",
        "Follows a move from another grain storage or reminder service, which the setting MovePhase of the silos " +
        "controls. Needs --direct. With --service-id, only the moves of that service.")
    {
        CommandLineProgram.Of(
            "status",
            "Shows where the silos write, their phases, the counts of the copy jobs, and the next step. It cannot " +
            "know how many states the source has. Exit code 3 if there is no move, and 9 if a copy has failed or " +
            "found nothing, or a silo still writes to the source.",
            StatusAsync,
            Count),
        CommandLineProgram.Of(
            "cancel",
            "Forgets the moves in which no silo has reached phase Move. Exit code 2 if others are left.",
            CancelAsync),
        CommandLineProgram.Of(
            "forget",
            "Forgets a copy job or a refusal, so that it no longer prevents phase Done. The states that were not " +
            "copied are then lost, unless another job has copied them. Exit code 3 if there is no such job.",
            ForgetAsync,
            Job),
        CommandLineProgram.Of(
            "confirm-empty",
            "Confirms that the source has no states for a copy job that has found none, so that the job no longer " +
            "prevents phase Done. Exit code 3 if no such job needs a confirmation.",
            ConfirmEmptyAsync,
            Job),
    };

    private static Task<List<(ListedRegister Register, MoveRecord Record)>> ReadAsync(
        CommandContext context, IRegisterClient registers) =>
        MoveRecord.ListAsync(registers, GlobalOptions.FindServiceId(context), context.Token);

    private static async Task<int> StatusAsync(CommandContext context)
    {
        await using var service = await context.ConnectDirectAsync();
        var moves = (await ReadAsync(context, service.Registers)).ConvertAll(static one => one.Record);
        var states = new List<StateCount>();
        var storages = moves.Select(static move => move.Subject).Where(static one => one.KeyPrefix is not null)
            .DistinctBy(static one => (one.KeyPrefix, one.Service));
        foreach (var storage in context.Get(Count) ? storages : [])
        {
            states.AddRange(await CountAsync(context, service.Registers, storage));
        }

        var table = new TextTable("registers", "state", "stored", "cleared or empty");
        states.ForEach(one => table.Add(one.Prefix, one.State, Text(one.Stored), Text(one.Empty)));
        var document = moves.Select(static move => new
        {
            service = move.Subject.Service,
            storage = move.Subject.Storage,
            stage = move.Stage.ToString(),
            since = move.Since,
            silos = move.Silos.Select(static silo => new { address = silo.Key, phase = silo.Value.ToString() }),
            strangers = move.Strangers,
            copies = move.Copies,
            next = NextStep(move),
        });
        return context.Finish(
            moves.Count == 0 ? ExitCodes.Absent : moves.Exists(HasProblems) ? ExitCodes.Problems : ExitCodes.Applied,
            new { moves = document, states },
            moves.Count == 0
                ? ["There is no move. Silos begin one when they start with MovePhase Prepare."]
                : [.. moves.SelectMany(Describe), .. states.Count > 0 ? table.Lines().Prepend("") : []]);
    }

    private static async Task<int> CancelAsync(CommandContext context)
    {
        await using var service = await context.ConnectDirectAsync();
        var results = new List<(MoveSubject Subject, bool Cancelled)>();
        foreach (var (register, record) in await ReadAsync(context, service.Registers))
        {
            // Conditional on the ETag, because a silo may begin the move at this moment.
            var outcome = record.Stage == MoveStage.Prepared
                ? await service.Registers.DeleteAsync(register.Key, register.ETag, context.Token)
                : null;
            results.Add(outcome is null or Outcome.Applied or Outcome.Refused
                ? (record.Subject, outcome is Outcome.Applied)
                : throw service.Registers.ToException(register.Key, outcome));
        }

        return context.Finish(
            results.Count == 0 ? ExitCodes.Absent
            : results.TrueForAll(static one => one.Cancelled) ? ExitCodes.Applied
            : ExitCodes.Refused,
            new { moves = results.Select(one => new { one.Subject.Service, one.Subject.Storage, one.Cancelled }) },
            results.Select(static one => $"{NameOf(one.Subject)}: " + (one.Cancelled
                    ? "cancelled."
                    : "not cancelled, because silos write to the registers or have just changed the move."))
                .DefaultIfEmpty("There is no move."));
    }

    private static Task<int> ForgetAsync(CommandContext context) => ChangeJobAsync(
        context, "a job", static record => record.Copies.Keys, EmptyJobs.Forget, "the job is forgotten.");

    private static Task<int> ConfirmEmptyAsync(CommandContext context) => ChangeJobAsync(
        context,
        "an unconfirmed empty job",
        EmptyJobs.Find,
        static (record, job) => EmptyJobs.Confirm(record, job, DateTimeOffset.UtcNow),
        "the source is confirmed to have no states for the job.");

    /// <param name="context">The command.</param>
    /// <param name="kind">What the command applies to, for the message that there is none.</param>
    /// <param name="jobsOf">Returns those jobs of a move.</param>
    /// <param name="change">Changes the record of a move that has the named job.</param>
    /// <param name="result">Says what was done.</param>
    private static async Task<int> ChangeJobAsync(
        CommandContext context,
        string kind,
        Func<MoveRecord, IEnumerable<string>> jobsOf,
        Func<MoveRecord?, string, MoveRecord?> change,
        string result)
    {
        await using var service = await context.ConnectDirectAsync();
        var job = context.Get(Job);
        var moves = (await ReadAsync(context, service.Registers))
            .FindAll(one => one.Record.Subject.Storage is not null && jobsOf(one.Record).Contains(job));
        foreach (var (register, _) in moves)
        {
            await MoveRecord.UpdateAsync(
                service.Registers,
                register.Key,
                record => change(record, job),
                context.Settings.Timeout,
                context.Token);
        }

        return context.Finish(
            moves.Count == 0 ? ExitCodes.Absent : ExitCodes.Applied,
            new { job, moves = moves.Count },
            moves.Select(one => $"{NameOf(one.Record.Subject)}: {result}")
                .DefaultIfEmpty(MessageText.Shorten($"No grain storage has {kind} {ShellText.Quote(job)}.")));
    }

    private static bool HasProblems(MoveRecord move) => move.Stage is MoveStage.Moving or MoveStage.Done
        && (!move.Strangers.IsEmpty || move.Copies.Values.Any(static copy => copy.Failed > 0)
            || EmptyJobs.Find(move).Any());

    private static IEnumerable<string> Describe(MoveRecord move)
    {
        var place = move.Stage == MoveStage.Prepared ? "the source" : "the registers";
        yield return string.Create(
            CultureInfo.InvariantCulture,
            $"{NameOf(move.Subject)}: {move.Stage} since {move.Since:u}, writes go to {place}");
        foreach (var phase in move.Stage == MoveStage.Ended ? [] : move.Silos.GroupBy(static silo => silo.Value))
        {
            yield return $"  in phase {phase.Key}: {string.Join(", ", phase.Select(static silo => silo.Key))}";
        }

        if (!move.Strangers.IsEmpty && move.Stage != MoveStage.Ended)
        {
            yield return $"  without a phase: {string.Join(", ", move.Strangers)}";
        }

        foreach (var (job, copy) in move.Copies)
        {
            yield return (RefusedStates.IsEntry(job) && !copy.IsComplete) || EmptyJobs.IsConfirmation(job)
                ? string.Create(CultureInfo.InvariantCulture, $"  {ShellText.Escape(job)}, since {copy.At:u}")
                : string.Create(
                    CultureInfo.InvariantCulture,
                    $"  job {ShellText.Escape(job)}: {copy.Copied} copied, {copy.Present} already here, " +
                    $"{copy.Absent} not in the source, {copy.Failed} failed; " +
                    $"{(copy.Finished ? "finished" : "unfinished")} at {copy.At:u}");
        }

        yield return $"  next: {ShellText.Escape(NextStep(move))}";
    }

    private static string NextStep(MoveRecord move) => move switch
    {
        { Stage: MoveStage.Ended } => "nothing; the move has ended.",
        { Stage: MoveStage.Prepared } => "when every silo is in phase Prepare, roll out Move.",
        { Strangers.IsEmpty: false } => "stop the silos without a phase. What they write to the source is lost.",
        _ when RefusedStates.FindRemedy(move) is { } remedy => remedy,
        { IsCopied: false, Subject.Storage: null } => "wait until the silos have copied the reminders.",
        { IsCopied: false } => "copy the states that no grain has used, until every job has finished without failures.",
        _ when EmptyJobs.FindRemedy(move) is { } remedy => remedy,
        _ when move.Silos.ContainsValue(MovePhase.Prepare) => "roll out Move to the remaining silos.",
        { Stage: MoveStage.Moving, Subject.Storage: not null } =>
            "if the jobs have covered every grain that has a state in the source, roll out Done.",
        _ when move.Silos.ContainsValue(MovePhase.Move) => "roll out Done.",
        _ => "switch the source off, and remove the settings of the move.",
    };

    private static async Task<IEnumerable<StateCount>> CountAsync(
        CommandContext context, IRegisterClient registers, MoveSubject storage)
    {
        var query = new ListQuery(storage.DataPrefix) { WithValues = true };
        var counts = new Dictionary<(string Type, string State), StateCount>();
        var all = registers.ListReadableAsync(query, one => Skip(one.Key, one.Problem), context.Token);
        await foreach (var register in all)
        {
            try
            {
                var whole = await LargeValues.ReadAsync(
                    registers, register.Key, new Snapshot(register.ETag, register.Value), context.Token);
                if (!whole.Exists)
                {
                    continue;
                }

                var record = GrainStateRecord.Parse(register.Key, whole.Payload, withContent: false);
                if (GrainStateKey.TryParse(record.FullName ?? register.Key.Text, out var name))
                {
                    var type = GrainStateKey.Escape(name.Grain.Type.AsSpan());
                    var state = GrainStateKey.Escape(name.State);
                    var count = counts.GetValueOrDefault((type, state)) ?? new($"{query.Prefix}{type}/", state, 0, 0);
                    counts[(type, state)] = record.Cleared
                        ? count with { Empty = count.Empty + 1 }
                        : count with { Stored = count.Stored + 1 };
                }
            }
            catch (InvalidDataException failure)
            {
                Skip(register.Key, failure.Message);
            }
        }

        return counts.Values;

        void Skip(RegisterKey key, string problem) =>
            context.Printer.Note($"Register {ShellText.Quote(key.Text)} is not counted: {problem}");
    }

    private static string NameOf(MoveSubject subject) => ShellText.Escape($"Service '{subject.Service}', {subject}");

    private static string Text(long count) => count.ToString(CultureInfo.InvariantCulture);

    private sealed record StateCount(string Prefix, string State, long Stored, long Empty);
}
