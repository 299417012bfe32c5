using CasPaxos.Weighing;

namespace CasPaxos.Client;

/// <summary>Shows which losses a team survives.</summary>
internal static class LossTable
{
    public static IEnumerable<string> Lines(Losses losses)
    {
        var (half, table) = (losses.Half, new TextTable("LOSS OF", "ZONE", "VOTES", "SURVIVED", "WRITES"));
        foreach (var loss in losses.OfSlots.Concat(losses.OfZones))
        {
            table.Add(
                loss.Zone is null ? $"replica {loss.Slots[0]}" : "the zone",
                loss.Zone ?? losses.ZoneOf(loss.Slots[0]) ?? "-",
                $"{loss.Votes}",
                loss.IsSurvived ? "yes" : "NO",
                loss.MayTakeWrites ? "MAY BE LOST" : "are kept");
        }

        var margin = half.MarginOf(half.Slots);
        return table.Lines().Prepend(
            $"With the weights {WeightText.Of(half)}, operations need {half.ReadQuorum} of {half.Votes} votes." +
            (margin == 0 ? "" : margin == 1 ? " Any one replica may fail." : $" Any {margin} replicas may fail."));
    }

    public static object ToDocument(Losses losses) => new
    {
        losses.Half.Weights,
        losses.Half.PrepareQuorum,
        losses.Half.AcceptQuorum,
        Losses = losses.OfSlots.Concat(losses.OfZones),
        Risk = losses.FindRisk(),
    };
}
