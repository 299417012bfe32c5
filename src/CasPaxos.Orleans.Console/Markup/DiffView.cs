using System.Text.RegularExpressions;
using DiffPlex;
using DiffPlex.Model;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>Marks the lines in which two texts differ, and within these lines the words.</summary>
internal static partial class DiffView
{
    private const int ContextChars = 100;

    /// <summary>The time of a comparison grows with the square of the pieces. More of them are marked as one.</summary>
    private const int PiecesMax = 10_000;

    public static Html Of(string before, string after) => ValueView.Block(
        before == after ? "The value is unchanged." : Mark(before, after, new(Lines()), MarkWords), label: "Changes");

    private static Html MarkWords(string before, string after) =>
        Mark(before, after, new(Words()), static (removed, added) => H($"""
            {(removed is "" ? null : H($"<del>{Show(removed)}</del>"))}{(
                added is "" ? null : H($"<ins>{Show(added)}</ins>"))}
            """));

    private static Html Mark(string before, string after, Chunker chunker, Func<string, string, Html> markChange)
    {
        var old = chunker.Split(before);
        var next = chunker.Split(after);
        var head = old.CommonPrefixLength(next);
        var tail = Enumerable.Range(1, Math.Min(old.Length, next.Length) - head)
            .TakeWhile(back => old[^back] == next[^back]).Count();
        var whole = new DiffBlock(head, old.Length - head - tail, head, next.Length - head - tail);
        var blocks = whole.DeleteCountA + whole.InsertCountB > PiecesMax ? [whole]
            : Differ.Instance.CreateDiffs(before, after, ignoreWhiteSpace: false, ignoreCase: false, chunker)
                .DiffBlocks;
        var parts = new List<Html>();
        var done = 0;
        foreach (var block in blocks)
        {
            parts.Add(Shorten(old[done..block.DeleteStartA]));
            done = block.DeleteStartA + block.DeleteCountA;
            parts.Add(markChange(
                string.Concat(old[block.DeleteStartA..done]),
                string.Concat(next[block.InsertStartB..(block.InsertStartB + block.InsertCountB)])));
        }

        return H($"{parts}{Shorten(old[done..])}");
    }

    /// <summary>A line break alone would leave no mark.</summary>
    private static string Show(string changed) => ValueView.Cut(
        string.IsNullOrWhiteSpace(changed) ? changed.Replace("\n", "↵\n", StringComparison.Ordinal) : changed);

    /// <summary>Leaves the middle out, between whole lines if the text has any there.</summary>
    private static Html Shorten(string[] unchanged)
    {
        var text = string.Concat(unchanged);
        if (text.Length <= 3 * ContextChars)
        {
            return H($"{text}");
        }

        var head = text.LastIndexOf('\n', ContextChars) is >= 0 and var end ? text[..end] : text[..ContextChars];
        var tail = text[^ContextChars..];
        return H($"""{head}<span class="hint">{"\n…\n"}</span>{tail[(tail.AsSpan(..^1).IndexOf('\n') + 1)..]}""");
    }

    [GeneratedRegex(@"[^\n]*\n|[^\n]+")]
    private static partial Regex Lines();

    /// <summary>An emoji is a word, with its joiners.</summary>
    [GeneratedRegex(@"[\w\p{Cs}\u200C\u200D]+|.", RegexOptions.Singleline)]
    private static partial Regex Words();

    private sealed class Chunker(Regex piece) : IChunker
    {
        public string[] Split(string text) => [.. piece.Matches(text).Select(static match => match.Value)];

        public IReadOnlyList<string> Chunk(string text) => Split(text);
    }
}
