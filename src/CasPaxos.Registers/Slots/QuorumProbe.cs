using System.Collections.Immutable;

namespace CasPaxos.Registers.Slots;

/// <summary>
/// Probes stores whose time limits are long, because they may be slow. Once a quorum has answered, the others get only
/// a short time, so that one store that hangs does not cost such a limit.
/// </summary>
internal static class QuorumProbe
{
    /// <param name="stores">The stores to probe.</param>
    /// <param name="known">What is known about other stores. Those to probe are numbered after them.</param>
    /// <param name="least">Each store gets this time, and twice the time that the quorum has taken.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<ImmutableArray<SlotFacts>> RunAsync(
        IReadOnlyList<ISlotStore> stores,
        IReadOnlyList<SlotFacts> known,
        TimeSpan least,
        CancellationToken cancellationToken)
    {
        var began = Surroundings.Clock.GetTimestamp();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var probes = stores.Select(store => store.ProbeAsync(end.Token)).ToList();
        List<SlotFacts> answers = [.. known];
        await foreach (var probe in Surroundings.WhenEach(probes).WithCancellation(cancellationToken))
        {
            answers.Add(await probe);
            if (HaveQuorum(answers))
            {
                break;
            }
        }

        var taken = Surroundings.Clock.GetElapsedTime(began);
        await ((Task)Task.WhenAll(probes))
            .WaitAsync(TimeSpans.Max(least - taken, taken), Surroundings.Clock, cancellationToken)
            .ConfigureAwait(Surroundings.AnyOutcome);
        cancellationToken.ThrowIfCancellationRequested();
        var facts = await Task.WhenAll(probes.Select((probe, index) => probe.IsCompleted
            ? probe
            : Task.FromResult(Late(known.Count + index, stores[index]))));
        await Surroundings.CancelAsync(end);
        return [.. facts];
    }

    private static bool HaveQuorum(List<SlotFacts> answers) =>
        answers.Select(static one => one.Identity?.Configuration).OfType<Configuration>()
            .MaxBy(static configuration => configuration.Epoch) is { } newest
        && newest.IsPrepareQuorum(Enumerable.Range(0, newest.Members.Length).Where(newest.All.Contains)
            .Where(slot => answers.Exists(one => one.FindProblem(newest.ClusterId, newest.Incarnations[slot]) is null))
            .Aggregate(default(SlotSet), static (slots, slot) => slots.With(slot)));

    private static SlotFacts Late(int slot, ISlotStore store)
    {
        var place = $"Replica {slot} ({store.Address})";
        return new SlotFacts(slot, place) { Problem = $"{place} does not answer, although a quorum has." };
    }
}
