using System.Text;

namespace CasPaxos.Client;

/// <summary>A table with aligned columns.</summary>
internal sealed class TextTable(params string[] header)
{
    private readonly List<string[]> _rows = [header];

    /// <summary>A cell may be a user's text, whose line break would look like another row.</summary>
    public void Add(params string[] row) => _rows.Add(Array.ConvertAll(row, ShellText.Escape));

    /// <summary>The lines of the table, without trailing blanks.</summary>
    public IEnumerable<string> Lines()
    {
        var columns = Enumerable.Range(0, header.Length);
        var widths = columns.Select(column => _rows.Max(row => row[column].Length)).ToArray();
        return _rows.Select(row => LineOf(row, widths));
    }

    /// <summary>Pads the cells of a row to the widths of their columns.</summary>
    public static string LineOf(string[] row, int[] widths)
    {
        var line = new StringBuilder();
        for (var column = 0; column < row.Length; column++)
        {
            line.Append(row[column].PadRight(widths[column] + 2));
        }

        return line.ToString().TrimEnd();
    }
}
