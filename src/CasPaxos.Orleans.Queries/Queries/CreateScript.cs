using System.Text.RegularExpressions;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Orleans.Queries;

/// <summary>
/// The statements that create a view's tables, spelled as in all releases. They name and identify its file, so another
/// spelling would build the view again, without the rows of trimmed logs.
/// </summary>
internal static partial class CreateScript
{
    /// <summary>Removes the quotes that Entity Framework 11 puts around the collation of a column.</summary>
    public static string Of(DbContext model) => Part().Replace(
        model.Database.GenerateCreateScript(),
        static part => part.Groups["collation"] is { Success: true } name ? $" COLLATE {name}" : part.Value);

    /// <summary>Texts and names are matched whole, so that nothing inside them changes.</summary>
    [GeneratedRegex(
        """'[^']*'|"[^"]*"| COLLATE "(?<collation>[A-Za-z_]\w*)"(?= NULL| NOT NULL|,?\r?$)""", RegexOptions.Multiline)]
    private static partial Regex Part();
}
