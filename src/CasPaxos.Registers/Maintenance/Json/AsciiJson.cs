using System.Globalization;
using System.Text;

namespace CasPaxos.Registers.Maintenance;

/// <summary>JSON in ASCII survives a shell that reads and writes it in some code page, as PowerShell does.</summary>
internal static class AsciiJson
{
    /// <summary>Escapes all other characters. They occur only in strings, so the meaning stays the same.</summary>
    /// <param name="json">UTF-8, with whole characters.</param>
    public static ReadOnlySpan<byte> Of(ReadOnlySpan<byte> json)
    {
        if (Ascii.IsValid(json))
        {
            return json;
        }

        var text = new StringBuilder(json.Length);
        foreach (var letter in Encoding.UTF8.GetString(json))
        {
            _ = char.IsAscii(letter)
                ? text.Append(letter)
                : text.Append(CultureInfo.InvariantCulture, $"\\u{(int)letter:X4}");
        }

        return Encoding.ASCII.GetBytes(text.ToString());
    }
}
