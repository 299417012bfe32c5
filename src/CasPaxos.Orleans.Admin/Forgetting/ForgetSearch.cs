using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>Finds the grain that an operator wants to forget. It changes nothing.</summary>
internal sealed class ForgetSearch(RegisterClient registers, GrainSelector named, string? serviceId)
{
    private readonly Dictionary<SelectedGrain, ForgetReport> _previews = [];
    private readonly GrainEvidence _evidence = new();
    private List<StoredService> _services = [];

    public GrainSelector Selector => field ??= named.With(_evidence);

    public static Forget Prepare(IEnumerable<IRegisterClient> clusters, SelectedGrain grain) => new(
        [.. clusters.Select(cluster => new ForgetPlan(cluster, new GrainKeys(grain.Service, grain.Id)))],
        refusal => new AdminException(
            AdminFailure.Refused,
            ShellText.Escape($"In the service '{grain.Service}', the grain {grain} cannot be forgotten now. ") +
            refusal));

    /// <param name="deletes">False for a preview.</param>
    /// <param name="stop">Stops the work.</param>
    /// <returns>The grain that is meant, and its preview. Null if none has data, and several could be meant.</returns>
    /// <exception cref="AdminException">The grain is not clear, or cannot be forgotten now.</exception>
    public async Task<(SelectedGrain? Grain, ForgetReport Preview)> FindAsync(bool deletes, CancellationToken stop)
    {
        var stored = new StoredGrains(registers);
        _services = await stored.ListServicesAsync(serviceId, stop);
        await _evidence.ReadAsync(registers, [Selector], _services, stop);
        await PreviewAsync(stop);
        if (!ListStored().Any())
        {
            await Task.WhenAll(_services.Select(service => stored.AddRareTypesAsync(service, stop)));
            await PreviewAsync(stop);
        }

        // If the grain 10 was forgotten, a repetition must not take the grain 16 for a string.
        var names = Selector.HasNumber ? await ReadForgottenAsync(stop) : [];
        foreach (var grain in _previews.Keys.Where(id => !Selector.Names(id) && names.Contains(ForgottenName.Of(id))))
        {
            _evidence.SuspectIntegers(grain.Service, grain.Type);
        }

        RequireNoNumber(deletes ? ListStored().Select(static one => one.Grain) : []);

        // Without a register, a grain may still be active, or have states in the source of a move.
        var spelt = _previews.Keys.Where(Selector.Names).ToList();
        var unstored = spelt.Where(grain =>
            _previews[grain].Changes.Count > 0 || (spelt.Count == 1 && Selector.ExplainNumber(grain) is ""));
        var meant = Selector.Choose(ListStored(), deletes)
            ?? Selector.Choose(unstored.Select(static grain => (grain, false)), deletes);
        RequireNoNumber(deletes && meant is not null ? [meant] : []);
        return (meant, meant is null ? new([], []) : _previews[meant]);
    }

    /// <summary>Tells a repeated run from a misspelt name, after <see cref="FindAsync"/> has found no data.</summary>
    /// <returns>The grain, if its data is known to have been deleted; otherwise null.</returns>
    public async Task<SelectedGrain?> FindDeletedAsync(CancellationToken stop)
    {
        // A service that has no data left, and keeps its membership elsewhere, is not among the stored ones.
        var names = await ReadForgottenAsync(stop);
        var services = names.Select(static name => name.Service).Distinct().Where(id => (serviceId ?? id) == id);
        return _previews.Keys.Concat(services.SelectMany(id => Selector.ListCandidates(id, [])))
            .Where(IsMeant).FirstOrDefault(grain => names.Contains(ForgottenName.Of(grain)))
            ?? await _previews.Keys.Where(IsMeant).ToAsyncEnumerable().FirstOrDefaultAsync(HasTombstoneAsync, stop);

        // Neither reading of a number has data, so the deletion of either one will do.
        bool IsMeant(SelectedGrain grain) => Selector.Names(grain) || Selector.ExplainNumber(grain) is not "";
    }

    public string ExplainAbsence() => $"No such grain has stored anything. {StoredGrains.DescribeTypes(_services)}";

    /// <summary>A read of a register that never existed can leave a tombstone too, but that has no version.</summary>
    private static bool WasDeleted(ScannedRow row)
    {
        try
        {
            return !row.AcceptedBallot.IsZero
                && RecordCodec.DecodeHead(row.Value.Span) is { IsTombstone: true, Position.Version: > 0 };
        }
        catch (RecordFormatException)
        {
            return false;
        }
    }

    /// <summary>A deletion cannot be taken back, so the stored data must not decide which integer is meant.</summary>
    private void RequireNoNumber(IEnumerable<SelectedGrain> grains)
    {
        if (grains.Select(Selector.ExplainNumber).FirstOrDefault(static text => text is not "") is { } doubt)
        {
            throw AdminException.Invalid(
                $"Nothing was deleted, because the key can mean two grains. {doubt}Name the grain as Orleans " +
                "writes it, and add --exact. Without --apply, the command shows what it would delete.");
        }
    }

    private async Task<IReadOnlyList<ForgottenName>> ReadForgottenAsync(CancellationToken stop) =>
        (await ForgottenNames.In(registers).ReadAsync(stop)).Value?.Names ?? [];

    /// <summary>Finds what the API, an earlier release or the grain itself has deleted lately.</summary>
    private async ValueTask<bool> HasTombstoneAsync(SelectedGrain grain, CancellationToken stop)
    {
        var keys = new GrainKeys(grain.Service, grain.Id);
        foreach (var prefix in keys.PrefixesIn(_services.First(service => service.Id == grain.Service)))
        {
            var page = await registers.Lister.ScanAsync(new(prefix), awaited: default, isPatient: false, stop);
            if (page.Rows.Any(rows => keys.IsNamedIn(rows.Key.Text) && rows.Any(static found => WasDeleted(found.Row))))
            {
                return true;
            }
        }

        return false;
    }

    private IEnumerable<(SelectedGrain Grain, bool IsJournal)> ListStored() =>
        from preview in _previews
        from change in preview.Value.Changes
        where change.Stored is not null
        select (preview.Key, StoredKinds.Journals.Has(change.Key.Text));

    private async Task PreviewAsync(CancellationToken stop)
    {
        foreach (var grain in _services.SelectMany(service => Selector.ListCandidates(service.Id, service.Types))
            .Where(grain => !_previews.ContainsKey(grain)))
        {
            _previews[grain] = await Prepare([registers], grain).PreviewAsync(stop);
        }
    }
}
