using System.Net;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Draws each series as one curve of an SVG image. All axes begin at zero.</summary>
internal static class SoakPlot
{
    private const int Width = 640, Height = 70, Margin = 20, Row = Height + (2 * Margin);

    public static string Draw(IReadOnlyCollection<Series> all) => $"""
        <svg xmlns="http://www.w3.org/2000/svg" width="{Width + (2 * Margin)}" height="{(all.Count * Row) + Margin}"
             font-family="sans-serif" font-size="13" style="background: white">
        {string.Join('\n', all.Select(Draw))}
        </svg>
        """;

    private static string Draw(Series series, int row)
    {
        var (top, steps) = (Math.Max(series.Values.Max(), 0.01), Math.Max(series.Values.Count - 1, 1));
        var points = series.Values.Select((value, i) => $"{i * Width / steps},{(int)(Height * (1 - (value / top)))}");
        return $"""
            <g transform="translate({Margin},{(row * Row) + (2 * Margin)})">
              <text y="-6">{WebUtility.HtmlEncode($"{series}; at most {top:N2}")}</text>
              <rect width="{Width}" height="{Height}" fill="whitesmoke"/>
              <polyline fill="none" stroke="{(series.KeepsGrowing ? "firebrick" : "steelblue")}"
                        points="{string.Join(' ', points)}"/>
            </g>
            """;
    }
}
