using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Membership;

/// <summary>Lets the slots list the registers of a step of a change (rule M5).</summary>
internal sealed class StepListing(RegisterClient registers, MembershipOptions options)
{
    /// <summary>How long to wait for further wanted slots after enough have answered.</summary>
    private static readonly TimeSpan StragglersMax = TimeSpan.FromSeconds(2);

    public static InvalidOperationException Damaged(RegisterKey key) => new(
        $"Register '{key}' is damaged, and its intact copies are no quorum. So its current value is not known. Bring " +
        "the missing replicas back, and resume the change. If the replica that leaves is lost for good, run " +
        "'caspaxos cluster resume --accept-loss'. It keeps the newest intact copy, which may lack the latest changes.");

    /// <summary>Returns the pages when the step is listed.</summary>
    /// <param name="step">Gets the keys.</param>
    /// <param name="limit">The most rows of a page.</param>
    /// <param name="wanted">Slots whose pages are worth a short wait, even if enough others have answered.</param>
    /// <param name="withValues">The slots that list whole values.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="AcceptorUnavailableException">Too few slots have answered.</exception>
    public async Task<List<(int Slot, ScanPage Page)>> ListAsync(
        ChangeStep step, int limit, SlotSet wanted, SlotSet withValues, CancellationToken cancellationToken)
    {
        var request = new ScanRequest(step.Configuration.Epoch, Prefix: "", step.After, limit) { IsOfChange = true };
        using var enough = RunningTime.Limit(Timeout.InfiniteTimeSpan, cancellationToken);
        var scans = registers.Configurations.Stripes[0].Queues.Where(queue => step.Lists.Contains(queue.Slot))
            .ToDictionary(queue => ScanAsync(queue.Acceptor, queue.Slot), static queue => queue.Slot);
        var (intact, damaged, failures) = (new List<(int, ScanPage Page)>(), new List<(int, ScanPage)>(), "");
        await foreach (var scan in Surroundings.WhenEach(scans.Keys).WithCancellation(CancellationToken.None))
        {
            wanted = wanted.Except(default(SlotSet).With(scans[scan]));
            try
            {
                var page = await scan;
                (page.Rows.All(IsIntact) && step.IsPlausible(page.Floors) ? intact : damaged).Add((scans[scan], page));
            }
            catch (Exception failure) when (
                failure is AcceptorUnavailableException or OperationCanceledException or ObjectDisposedException)
            {
                failures += $" {failure.Message}";
            }

            if (step.AreEnough(SlotSet.Of(intact.Select(static one => one.Item1))))
            {
                if (wanted.Count == 0)
                {
                    await Surroundings.CancelAsync(enough);
                    break;
                }

                enough.CancelAfter(StragglersMax);
            }
        }

        // The step ends with the shortest page, so that each slot has listed all its registers.
        cancellationToken.ThrowIfCancellationRequested();
        Add(step, intact.Where(static one => !one.Page.Complete).OrderBy(static one => one.Page.Rows[^1].Key));
        Add(step, intact.Where(static one => one.Page.Complete));
        List<(int Slot, ScanPage Page)> pages = [.. intact, .. damaged];
        if (!step.IsListed)
        {
            AddDamaged(step, damaged, pages, failures);
        }

        return pages;

        async Task<ScanPage> ScanAsync(IAcceptor acceptor, int slot) =>
            await acceptor.ScanAsync(request with { WithValues = withValues.Contains(slot) }, enough.Token);
    }

    private static void Add(ChangeStep step, IEnumerable<(int Slot, ScanPage Page)> pages)
    {
        foreach (var (slot, page) in pages)
        {
            step.Add(slot, [.. page.Rows.Select(static row => row.Key)], page.Complete, page.Floors);
        }
    }

    /// <summary>The damage may be in a key, and then a register is missing. So these come last (rule M15).</summary>
    private void AddDamaged(
        ChangeStep step, List<(int, ScanPage)> damaged, List<(int Slot, ScanPage Page)> all, string failures)
    {
        Add(step, damaged);
        if (!step.IsListed)
        {
            throw new AcceptorUnavailableException(
                "Too few of the replicas before the change have listed their registers. The change waits, and can be " +
                $"resumed.{failures}",
                mayHaveTakenEffect: false);
        }

        if (failures.Length > 0)
        {
            CheckKeys(all.SelectMany(static one => one.Page.Rows));
        }
    }

    /// <summary>
    /// Stops at a damaged row whose key no other slot confirms. A slot that has not answered may have the true key.
    /// </summary>
    private void CheckKeys(IEnumerable<ScannedRow> listed)
    {
        foreach (var rows in listed.GroupBy(row => row.Key).Where(rows => rows.Count() == 1 && !rows.All(IsIntact)))
        {
            (options.AcceptLoss ?? throw Damaged(rows.Key))(rows.Key);
        }
    }

    private static bool IsIntact(ScannedRow row) =>
        new ValueChecksum(row.Key).IsHeadIntact(row.Value.Span, row.AcceptedBallot);
}
