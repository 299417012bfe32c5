namespace CasPaxos.Client;

/// <summary>A bar in the last line of a terminal. It is erased before any other output.</summary>
internal sealed class ProgressBar
{
    private const int Width = 20;
    private const string EraseLine = "\r\e[K";
    private const string WrapOff = "\e[?7l";
    private const string WrapOn = "\e[?7h";

    private int _draws;
    private bool _isShown;

    /// <param name="text">Follows the bar.</param>
    /// <param name="share">From 0 to 1. If it is null, a mark wanders instead.</param>
    /// <returns>False without a terminal.</returns>
    public bool TryDraw(string text, double? share)
    {
        if (Console.IsErrorRedirected || Environment.GetEnvironmentVariable("TERM") is null or "dumb")
        {
            return false;
        }

        var mark = _draws++ % Width;
        var cells = Enumerable.Range(0, Width).Select(i => (share is null ? i == mark : i < share * Width) ? '█' : '░');
        Console.Error.Write($"{EraseLine}{WrapOff}{string.Concat(cells)} {text}{WrapOn}");
        return _isShown = true;
    }

    public void Erase()
    {
        if (Interlocked.Exchange(ref _isShown, false))
        {
            Console.Error.Write(EraseLine);
        }
    }
}
