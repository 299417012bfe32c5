using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Orleans.Admin;

/// <summary>One undo on a real cluster: plan it, save what it replaces, and apply it (rule 50).</summary>
/// <param name="registers">The cluster.</param>
/// <param name="target">What goes back.</param>
/// <param name="deactivation">Reaches the silos.</param>
/// <param name="pace">Limits the rate.</param>
internal sealed class UndoSession(RegisterClient registers, UndoTarget target, Deactivation deactivation, Pace pace)
    : IDisposable
{
    private readonly UndoTransactions _transactions = new(registers);
    private Stream? _past;
    private Undo? _steps;
    private Importer? _importer;
    private BackupKeys? _keys;

    /// <summary>True to accept the backup of a cluster from which this one was not restored.</summary>
    public bool AcceptsOtherCluster { get; init; }

    /// <summary>True to go on although unknown erasures or unchecked transactions may be undone.</summary>
    public bool AcceptsLoss { get; init; }

    /// <summary>Lets a repetition keep to the moment of this run. An exact time needs none.</summary>
    public MomentRequest? Request { get; init; }

    public UndoPlan Plan { get; } = new(registers, target);

    /// <summary>The answers to the last deactivation; null if there was none.</summary>
    public DeactivatedSilos? Silos { get; private set; }

    /// <summary>The keys that could not be restored.</summary>
    public List<string> Conflicts { get; } = [];

    private string Subject => $"to undo {Plan.Subject}";

    /// <summary>Fills <see cref="Plan"/>, and changes no register.</summary>
    /// <param name="backup">The backup.</param>
    /// <param name="applies">False for a preview, which disturbs no grain.</param>
    /// <param name="stop">Stops the work.</param>
    /// <returns>Describes the backup.</returns>
    /// <exception cref="AdminException">The undo is refused, or has found nothing.</exception>
    public async Task<ExportHeader> PlanAsync(BackupInput backup, bool applies, CancellationToken stop)
    {
        await Plan.SurveyAsync(stop);
        if (target.List is { IsProven: false } list)
        {
            var record = await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(stop);
            list.IsProven = RestoreState.ListImports(record).Any(run => run.Subject == Subject);
        }

        var request = backup.IsContinuous ? Request : null;
        backup.Repetition = request is null ? null : await Repetition.ReadAsync(registers, request, false, stop);
        _past = await backup.ReadAsync(registers.Configuration.ClusterId, SelectAsync, stop);
        _keys = backup.Keys; // What the backup protects must not lie open beside it.
        var survey = backup.Survey(_past, wants: null, stop);
        await ProtectErasuresAsync(survey.Header.Moment ?? survey.Header.Began, applies, stop);
        _steps = new(registers, Plan, _past, survey, async some => Silos = await deactivation.RunAsync(some, stop))
        {
            Transactions = _transactions,
            Conflicts = Conflicts,
        };
        await _steps.PlanAsync(applies, stop);
        if (applies && !AcceptsLoss && _transactions.Unchecked.FirstOrDefault() is { } unknown)
        {
            throw AdminException.Refuse($"{unknown} If that is not possible, add --accept-loss.");
        }

        if (Plan.Changes.Count + Plan.Unchanged == 0)
        {
            const string Where = "in the backup or in the cluster";
            throw new AdminException(AdminFailure.NotFound, target.Key is { } key
                ? $"There is no register '{ShellText.Escape(key)}' {Where}."
                : $"No such grain has stored anything {Where}. {StoredGrains.DescribeTypes(target.Services)}");
        }

        var options = FileImport.NewOptions() with
        {
            Overwrite = true,
            MayReplace = _transactions.Present.MayReplaceAsync,
            Amend = lines => lines.Where(line => !Plan.Withheld.Contains(line.Owner.Text)),
            Request = request,
            LeavesUnfinished = true, // The deletions follow.
            Purpose = $"{Subject} to {BackupCatalog.Format(survey.Header.Moment ?? survey.Header.Began)}",
        };
        _importer = applies ? await FileImport.CheckSettledAsync(registers, _past, survey, options, stop) : null;
        return survey.Header;

        async Task<Stream> SelectAsync(ExportHeader header, IEnumerable<ExportLine> lines)
        {
            await RequireFitAsync(header, applies, stop);
            var own = await target.SelectAsync(
                lines,
                backup.Again!,
                all => new ExportContent(header, Plan.Select(all)).SpoolAsync(new(TimeProvider.System), stop),
                stop);
            return await _transactions.SettleAsync(own, backup.Again!, stop);
        }
    }

    /// <summary>Returns what an operator should know before the plan is applied.</summary>
    public async Task<List<string>> ListWarningsAsync(ExportHeader backup, CancellationToken stop) =>
    [
        .. await ForgottenNames.WarnAsync(registers, Plan.Changes, backup.Moment ?? backup.Began, stop),
        .. _transactions.Warnings,
    ];

    /// <summary>Writes the target's present registers into a synced file, with which it is taken back.</summary>
    /// <param name="path">A new file or a folder. Null for the current folder, or else the temporary one.</param>
    /// <param name="note">Learns the path at once, since the process may be killed, and each unreadable value.</param>
    /// <param name="stop">Stops the work.</param>
    /// <returns>The full path; null if the undo changes nothing.</returns>
    public async Task<string?> SaveAsync(string? path, Action<string> note, CancellationToken stop)
    {
        if (Plan.Changes.TrueForAll(static change => change.Action == UndoAction.Keep))
        {
            return null;
        }

        var header = await Exporter.DescribeAsync(registers, ExportKind.Undo, prefix: "", stop);
        header = header with { Undone = Plan.ToScope() };
        try
        {
            using var file = Create(path, header);
            file.Writer.OnUnreadable = line => note($"Not saved: {ShellText.Escape(line.Key!)}: {line.Unreadable}");
            await file.Writer.BeginAsync(header, stop);
            await file.Writer.FinishAsync(ReadPresentAsync(note, stop), new Pace(registers.Time), stop);
            await file.CompleteAsync(stop);
            note($"The present values are saved in {file.FullPath}");
            return file.FullPath;
        }
        catch (Exception failure) when (failure is IOException or AdminException)
        {
            throw AdminException.Refuse(
                $"The present values cannot be saved. {failure.Message} Name another file or folder with --save.");
        }
    }

    /// <summary>Needs a plan that was made to be applied.</summary>
    public async Task ApplyAsync(CancellationToken stop)
    {
        await _steps!.ApplyAsync(ImportAsync, pace, stop);
        await _importer!.FinishAsync(stop);

        async Task ImportAsync() => Conflicts.AddRange(
            await _importer!.RunAsync(pace, stop).SelectMany(static page => page)
                .Where(static one => one.Result == ImportResult.Conflict).Select(static one => one.Key)
                .ToListAsync(stop));
    }

    public void Dispose() => _past?.Dispose();

    /// <summary>Only an undo that names one grain or one key can mean to take an erasure back.</summary>
    private async Task ProtectErasuresAsync(DateTimeOffset moment, bool applies, CancellationToken stop)
    {
        if (!target.IsBulk || (await ForgottenNames.In(registers).ReadAsync(stop)).Value is not { } forgotten)
        {
            return;
        }

        if (applies && !AcceptsLoss)
        {
            forgotten.RequireAllSince(moment, "undo");
        }

        var wasErased = forgotten.ToTest();
        Plan.StaysErased = owner => wasErased(new(owner.Service, owner.Id.Type, owner.Id.Key), moment);
    }

    private ExportFile Create(string? path, ExportHeader header)
    {
        var name = FormattableString.Invariant(
            $"caspaxos-undo-{header.Began.UtcDateTime:yyyyMMdd'T'HHmmss'Z'}-{Random.Shared.Next():x8}.jsonl");
        try
        {
            return new(Directory.Exists(path) ? Path.Combine(path, name) : path ?? name, header, resume: false, _keys);
        }
        catch (AdminException) when (path is null)
        {
            // In a container, the current folder is often read-only.
            return new(Path.Combine(Path.GetTempPath(), name), header, resume: false, _keys);
        }
    }

    /// <summary>Other files lack registers that existed, and the undo would delete those.</summary>
    private async Task RequireFitAsync(ExportHeader file, bool applies, CancellationToken stop)
    {
        if (file is { Kind: ExportKind.Salvage } or { Prefix: not "" })
        {
            throw AdminException.Invalid(
                $"{AdminException.Refused} An undo needs a complete backup. For this file, use import.");
        }

        if (!applies || AcceptsOtherCluster || file.ClusterId == registers.Configuration.ClusterId)
        {
            return;
        }

        var record = await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(stop);
        if (!RestoreState.MayUndoFrom(record, file.ClusterId))
        {
            throw AdminException.Refuse(
                $"The backup is of cluster {file.ClusterId}, but this is cluster {record.Configuration.ClusterId}, " +
                "whose history shows no restore or import from there. Check both. If you mean it, add " +
                "--other-cluster.");
        }
    }

    private async IAsyncEnumerable<IReadOnlyList<ExportLine>> ReadPresentAsync(
        Action<string> note, [EnumeratorCancellation] CancellationToken stop)
    {
        await foreach (var register in Plan.ListAsync(stop))
        {
            var (settled, isInDoubt) = await _transactions.Present.SettleAsync(register, stop);
            if (settled is not null)
            {
                yield return settled;
                continue;
            }

            if (isInDoubt)
            {
                note($"Warning: {ShellText.Escape(register.Key.Text)} is saved in the middle of a transaction. To " +
                    "take this undo back, you may need 'caspaxos import --overwrite --accept-loss'.");
            }

            var line = ExportLine.Of(register with { Fence = null });
            await foreach (var lines in new RootListing(registers, pace, register.Key).ReadAsync(line, stop))
            {
                yield return lines;
            }
        }
    }
}
