using System.CommandLine;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Client;

/// <summary>The options that say how a grain is written.</summary>
internal static class GrainOptions
{
    public static readonly Option<bool> Exact = new("--exact")
    {
        Description = "Takes the type and the key only as Orleans writes them. It writes the integer 10 as A.",
    };

    public static readonly Option<bool> Escaped = new("--escaped")
    {
        Description = "Takes the type and the key only as the keys of states have them, such as customer/eu%2Fada.",
    };

    public static GrainNotation ReadNotation(CommandContext context) =>
        (context.Get(Exact), context.Get(Escaped)) switch
        {
            (true, true) => throw CommandFailedException.Usage("Give --exact or --escaped, not both."),
            (true, false) => GrainNotation.Exact,
            (false, true) => GrainNotation.Escaped,
            _ => GrainNotation.Any,
        };

    /// <summary>Says which grain was found for a number.</summary>
    public static void NoteNumber(CommandContext context, GrainSelector? grains, SelectedGrain? found)
    {
        if (found is not null && grains?.ExplainNumber(found) is [_, ..] note)
        {
            context.Printer.Note(note.TrimEnd());
        }
    }
}
