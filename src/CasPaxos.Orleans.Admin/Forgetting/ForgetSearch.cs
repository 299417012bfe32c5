using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>Finds the grain that an operator wants to forget. It changes nothing.</summary>
internal sealed class ForgetSearch(IRegisterClient registers, GrainSelector selector, string? serviceId)
{
    private readonly Dictionary<SelectedGrain, ForgetReport> _previews = [];
    private List<StoredService> _services = [];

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
        if (deletes)
        {
            selector.RequireNoNumber(grain: null);
        }

        var stored = new StoredGrains(registers);
        _services = await stored.ListServicesAsync(serviceId, stop);
        await PreviewAsync(stop);
        if (!ListStored().Any())
        {
            await Task.WhenAll(_services.Select(service => stored.AddRareTypesAsync(service, stop)));
            await PreviewAsync(stop);
        }

        // Without a register, a grain may still be active, or have states in the source of a move.
        var named = _previews.Keys.Where(selector.Names).ToList();
        var unstored = named.Where(grain => named.Count == 1 || _previews[grain].Changes.Count > 0);
        var meant = selector.Choose(ListStored(), deletes)
            ?? selector.Choose(unstored.Select(static grain => (grain, false)), deletes);
        if (deletes)
        {
            selector.RequireNoNumber(meant);
        }

        return (meant, meant is null ? new([], []) : _previews[meant]);
    }

    public string ExplainAbsence() => $"No such grain has stored anything. {StoredGrains.DescribeTypes(_services)}";

    private IEnumerable<(SelectedGrain Grain, bool IsJournal)> ListStored() =>
        from preview in _previews
        from change in preview.Value.Changes
        where change.Stored is not null
        select (preview.Key, change.Key.Text.StartsWith(GrainOwner.Journals, StringComparison.Ordinal));

    private async Task PreviewAsync(CancellationToken stop)
    {
        foreach (var grain in _services.SelectMany(service => selector.ListCandidates(service.Id, service.Types))
            .Where(grain => !_previews.ContainsKey(grain)))
        {
            _previews[grain] = await Prepare([registers], grain).PreviewAsync(stop);
        }
    }
}
