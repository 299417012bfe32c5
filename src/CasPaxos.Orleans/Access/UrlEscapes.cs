using System.Net;
using System.Text;
using System.Text.Unicode;

namespace CasPaxos.Orleans.Access;

/// <summary>
/// Checks the escapes of a URL. ASP.NET Core leaves those that it cannot decode as they are, so a request would ask for
/// another key than the caller means, and find nothing.
/// </summary>
internal static class UrlEscapes
{
    /// <summary>Returns why a part of a URL cannot be decoded; null if it can.</summary>
    /// <param name="text">The part as it was sent.</param>
    /// <param name="name">Its name in the message, such as "query".</param>
    public static string? FindProblem(string? text, string name)
    {
        if (text is null || !text.Contains('%', StringComparison.Ordinal))
        {
            return null;
        }

        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '%' && !Uri.IsHexEncoding(text, i))
            {
                return $"The {name} contains '{text[i..Math.Min(i + 3, text.Length)]}', but a % needs two " +
                    "hexadecimal digits after it. Write the character % itself as %25.";
            }
        }

        var bytes = Encoding.UTF8.GetBytes(text);
        return Utf8.IsValid(WebUtility.UrlDecodeToBytes(bytes, 0, bytes.Length))
            ? null
            : $"The escapes in the {name} are not UTF-8. Escape the UTF-8 bytes of each character, as in %C3%A9.";
    }
}
