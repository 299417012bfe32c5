using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Makes the silos deactivate grains, and waits for them.</summary>
/// <param name="registers">The cluster.</param>
/// <param name="listSilos">Returns the running silos; null to take them from the stored membership.</param>
internal sealed class Deactivation(RegisterClient registers, Func<List<string>>? listSilos = null)
{
    private const int GrainsPerNotice = 1000;

    /// <summary>It hashes the text, because grains that are equal as text share a journal.</summary>
    public static uint HashOf(GrainId grain) => StableHash.ComputeHash($"{grain}");

    public Task<DeactivatedSilos> RunAsync(SelectedGrain grain, CancellationToken stop) => RunAsync([grain], stop);

    /// <param name="grains">At least one grain or type.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <returns>The worst answer.</returns>
    public async Task<DeactivatedSilos> RunAsync(IEnumerable<SelectedGrain> grains, CancellationToken stop)
    {
        var notices = grains.GroupBy(static grain => (grain.Service, grain.Type, grain.Key is null))
            .SelectMany(static same => same.Distinct().Chunk(GrainsPerNotice)).Select(NoticeOf);
        var answers = new List<DeactivatedSilos>();
        foreach (var some in notices.Chunk(UndoNotices.CountMax / 2))
        {
            answers.AddRange(await Task.WhenAll(some.Select(notice => UndoNotices.AskAsync(
                registers,
                notice,
                async () => listSilos?.Invoke() ?? await ListRunningAsync(notice.Service, stop),
                stop))));
        }

        return new(
            answers.Min(static one => one.Confirmed), [.. answers.SelectMany(static one => one.Silent).Distinct()]);
    }

    private static UndoNotice NoticeOf(SelectedGrain[] same)
    {
        var notice = new UndoNotice(Guid.NewGuid(), same[0].Service, $"{same[0].Type}", Key: null, Done: []);
        return same is [var only]
            ? notice with { Key = only.Key?.ToString() }
            : notice with { Only = [.. same.Select(static grain => HashOf(grain.Id))] };
    }

    private async Task<List<string>> ListRunningAsync(string service, CancellationToken stop)
    {
        var query = new ListQuery($"{ReservedKeys.Membership}{Uri.EscapeDataString(service)}/") { WithValues = true };
        return RunningSilos.In(
            await registers.ListAllAsync(query, stop).ToListAsync(stop), registers.Time.GetUtcNow().UtcDateTime);
    }
}
