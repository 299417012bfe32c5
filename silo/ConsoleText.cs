using CasPaxos.Orleans.Admin;

namespace CasPaxos.Silo;

/// <summary>Messages of the commands.</summary>
internal static class ConsoleText
{
    /// <summary>Writes an error message to the standard error.</summary>
    /// <returns>The exit code.</returns>
    public static int Complain(string message, int exitCode)
    {
        Console.Error.WriteLine($"caspaxos-silo: {ShellText.Reveal(Redaction.Apply(message))}");
        return exitCode;
    }

    /// <summary>
    /// The messages of an exception and its causes in one line, outermost first, each once, without a stack trace.
    /// </summary>
    public static string Describe(Exception failure)
    {
        var messages = new List<string>();
        for (var each = failure; each is not null; each = each.InnerException)
        {
            var message = each.Message.ReplaceLineEndings(" ").Trim();
            if (each is not AggregateException
                && !messages.Exists(known => known.Contains(message, StringComparison.Ordinal)))
            {
                messages.Add(message);
            }
        }

        return string.Join(' ', messages);
    }
}
