using System.Text.RegularExpressions;

namespace CasPaxos.Orleans;

/// <summary>Words the failure of a call for operators.</summary>
internal static partial class FailureText
{
    /// <summary>When Orleans cannot deliver a call, it puts the stack trace of the cause into the message.</summary>
    public static string Of(Exception failure) => Trace().Replace(failure.Message, "").ReplaceLineEndings(" ");

    [GeneratedRegex(
        @"\r?\n( +at | *--- End of )[^\r\n]*|\b(System|Orleans)(\.\w+)*Exception: |See InnerException\s+---> ")]
    private static partial Regex Trace();
}
