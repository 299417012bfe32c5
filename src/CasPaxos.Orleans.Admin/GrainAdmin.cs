using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>The operations of <see cref="CasPaxosAdmin"/> that deactivate grains.</summary>
#pragma warning disable CA1001 // The semaphore needs no disposal, because its wait handle is never used.
internal sealed class GrainAdmin(AdminHost host)
#pragma warning restore CA1001
{
    /// <summary>Further notices would push others out of their record before the silos have seen them.</summary>
    private readonly SemaphoreSlim _running = new(UndoNotices.CountMax / 2);

    public async Task<ForgottenGrain> ForgetAsync(GrainId grain, bool applies, CancellationToken stop)
    {
        if (grain.IsDefault)
        {
            throw new ArgumentException("The id of the grain is empty. Take it from GetGrainId().", nameof(grain));
        }

        RefuseCaller("forget", caller => applies && caller == grain);
        var selected = new SelectedGrain(host.ServiceId, grain.Type, grain.Key);
        var registers = (await host.OpenAsync(stop)).Client;
        var forget = ForgetSearch.Prepare((await host.OpenAllAsync(stop)).Select(one => one.Registers), selected);
        var deactivation = new Deactivation(registers, host.ListSilos);
        var report = applies ? await LimitAsync(DeleteAsync, stop) : await forget.PreviewAsync(stop);
        var copies = await DataCopies.FindAsync(registers, selected, stop);
        return new()
        {
            // The marker of a move is no data of the grain.
            Deleted = [.. from one in report.Changes where one is { IsDue: true, Stored: not null } select one.What],
            Remains = report.Remains,
            Warnings = report.Warnings,
            Copies = copies.Places,
            BackupsUntil = copies.Continuous?.Until,
        };

        async Task<ForgetReport> DeleteAsync() => await ForgottenNames.RememberAsync(
            registers,
            selected,
            await forget.PreviewAsync(stop),
            () => forget.ApplyAsync(() => deactivation.RunAsync(selected, stop), stop),
            stop);
    }

    public async Task<UndoResult> UndoAsync(BackupSource source, UndoRequest request, CancellationToken stop)
    {
        if (source.At is null && BackupInput.IsPlace(source.Location))
        {
            throw AdminException.Invalid("At is missing. Name a time before the mistake.");
        }

        RefuseCaller("undo", one => !request.DryRun && (one == request.Grain || one.Type == request.GrainType));
        var target = request.ToTarget(host.ServiceId);
        var registers = (await host.OpenAsync(stop)).Client;
        using var undo = new UndoSession(registers, target, new(registers, host.ListSilos), request.ToPace())
        {
            AcceptsOtherCluster = request.AcceptOtherCluster,
            AcceptsLoss = request.AcceptLoss,
        };
        return await LimitAsync(RunAsync, stop);

        async Task<UndoResult> RunAsync()
        {
            var backup = new BackupInput(source, request.Note);
            var file = await undo.PlanAsync(backup, applies: !request.DryRun, stop);
            var moment = file.Moment ?? file.Began;
            var warnings = await undo.ListWarningsAsync(file, stop);
            warnings.ForEach(backup.Warn);
            string? saved = null;
            if (!request.DryRun)
            {
                saved = await undo.SaveAsync(request.SaveTo, request.Note, stop);
                await UndoFiles.AddAsync(registers, undo.Plan, saved, stop);
                await undo.ApplyAsync(stop);
            }

            return UndoResult.Of(
                undo, moment, saved is null ? null : new(saved) { KeyFile = backup.Keys?.Path }, warnings);
        }
    }

    private void RefuseCaller(string verb, Predicate<GrainId> isAffected)
    {
        if (host.FindCaller?.Invoke() is { } caller && isAffected(caller))
        {
            throw new AdminException(
                AdminFailure.Refused,
                $"The grain {caller} cannot {verb} itself, because this waits for its deactivation. Call it from " +
                "another grain, or from outside of grains.");
        }
    }

    private async Task<T> LimitAsync<T>(Func<Task<T>> work, CancellationToken stop)
    {
        await _running.WaitAsync(stop);
        try
        {
            return await Task.Run(work, stop);
        }
        finally
        {
            _running.Release();
        }
    }
}
