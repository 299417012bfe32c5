global using Drawing = (
    string? Violation, int Culprit,
    (long Time, int Register, string Kind, string Text, string? From, string? To)[] Lines);
using CasPaxos.Orleans.Web;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Simulation;

/// <summary>Draws a seed as one file, with a sequence diagram for each register.</summary>
internal static class HtmlReport
{
    /// <summary>Writes the page of a seed that has run.</summary>
    public static void Write(long seed, Mutant? mutant, Drawing drawing, FileInfo file)
    {
        var (violation, culprit, lines) = drawing;
        var diagrams = lines.Select(static line => line.Register).Where(static one => one >= 0).Distinct()
            .OrderBy(register => (register != culprit, register))
            .Select((register, i) => Draw(register, isOpen: i == 0, [.. from line in lines.Skip(1)
                where line.Register == register || line.Register < 0
                select new Step(
                    TimeSpan.FromTicks(line.Time).TotalMilliseconds, line.Kind, line.Text, line.From, line.To)]));
        var verdict = violation is null ? H($"""<p class="notice good">No violation.</p>""") : H($"""
            <p class="notice bad">Violation. {mutant?.Sentence} <a href="#violation">Go to its first mark.</a></p>
            <pre class="text" tabindex="0">{violation}</pre>
            """);
        var body = H($"""
            <title>Seed {seed}</title></head><body><main><h1>Seed {seed}</h1>{verdict}
            <p class="hint">{lines[0].Text}</p><p>Messages are drawn when they arrive or are lost. ✕ marks a fault.
            Shaded rows with ✕ belong to the violation.</p>{diagrams}</main></body></html>
            """);
        using var style = new StreamReader(typeof(HtmlReport).Assembly.GetManifestResourceStream("console.css")!);
        var marked = string.Join("""id="violation" class="violation">""", $"{body}".Split("""class="violation">""", 2));
        File.WriteAllText(file.FullName, $"""
            <!doctype html><html lang="en"><head><meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <style>{style.ReadToEnd()}</style>{marked}
            """);
    }

    private static Html Draw(int register, bool isOpen, List<Step> steps)
    {
        var lanes = steps.SelectMany(static step => new[] { step.From, step.To }).OfType<string>().Distinct().Order();
        return H($"""
            <details {(isOpen ? "open" : "")}><summary>Register {register}: {steps.Count:N0} steps</summary>
            {SequenceDiagram.Draw($"Register {register}", [.. lanes], steps)}</details>
            """);
    }
}
