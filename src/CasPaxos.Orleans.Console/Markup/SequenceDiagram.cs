using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>A message between two lanes of a diagram, or an event without lanes.</summary>
/// <param name="Milliseconds">Its time.</param>
/// <param name="Kind">Its style: request, reply, fault, point (of linearization), violation or note.</param>
/// <param name="Text">What happened.</param>
/// <param name="From">The lane of the sender; null for an event.</param>
/// <param name="To">The lane of the receiver; null for an event.</param>
internal sealed record Step(double Milliseconds, string Kind, string Text, string? From = null, string? To = null);

/// <summary>
/// Draws messages for the console and for the simulator. The picture is a table, so that screen readers can read it and
/// browsers can search it.
/// </summary>
internal static class SequenceDiagram
{
    public static Html Draw(string title, List<string> lanes, IEnumerable<Step> steps) => H($"""
        <div class="scroll tall" role="region" aria-label="{title}" tabindex="0"><table class="sequence">
        <thead><tr><th>ms</th>{lanes.Select(static lane => H($"""<th class="lane">{lane}</th>"""))}<th>What happens</th>
        </tr></thead><tbody>{steps.Select(step => Draw(step, lanes))}</tbody></table></div>
        """);

    private static Html Draw(Step step, List<string> lanes)
    {
        var (start, to) = (lanes.IndexOf(step.From ?? ""), lanes.IndexOf(step.To ?? ""));
        var (left, right) = (Math.Min(start, to), Math.Max(start, to));
        var cells =
            from lane in Enumerable.Range(0, lanes.Count)
            let part = (lane == left ? "begin" : lane == right ? "end" : "pass") + (lane == to ? " head" : "")
            select lane < left || lane > right ? H($"<td></td>") : H($"""<td class="{part}"></td>""");
        var spoken = start < 0 ? null : H($"""<span class="spoken">{step.From} to {step.To}: </span>""");
        return H(
            $"""<tr class="{step.Kind}"><td>{step.Milliseconds:0.000}</td>{cells}<td>{spoken}{step.Text}</td></tr>""");
    }
}
