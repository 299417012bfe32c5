using System.Diagnostics;
using CasPaxos.Orleans.Mirroring;
using CasPaxos.Registers.Following;

namespace CasPaxos.Client;

/// <summary>Prints what a mirror does: at once when that changes, and otherwise every few seconds.</summary>
internal sealed class MirrorReport(CommandContext context, Mirror mirror)
{
    private const int FailuresShown = 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly HashSet<RegisterKey> _named = [];
    private (string? State, long At) _shown;
    private long _failed;

    public void ShowRemains(List<MirrorRemains> remains) => remains.ForEach(one => context.Printer.Detail(
        $"REMAINS  {one.Kind}: {one.Count:N0}, such as {ShellText.Escape(one.First)}"));

    public void ShowPass(PassResult? result)
    {
        if (result is null)
        {
            ShowWait("Another mirror writes these tables, or has just died.");
        }
        else if (result.Complete is not null)
        {
            Show("Current", $"The lag is {mirror.Lag.TotalSeconds:N1} s. {DescribeCounts()}");
        }
        else if (mirror.Lag >= Interval)
        {
            ShowCopying();
        }
    }

    public void ShowCopying() => Show("Copying", DescribeCounts());

    public void ShowWait(string reason) => Show("Waiting", reason);

    public async Task ShowFailuresAsync()
    {
        if (mirror.FailedKeys != _failed)
        {
            var failures = await mirror.ListFailuresAsync(FailuresShown, context.Token);
            _named.IntersectWith(failures.Select(static one => one.Key));
            foreach (var (key, reason) in failures.Where(one => _named.Add(one.Key)))
            {
                context.Printer.Detail($"FAILED   {PrintedKey.Write(key.Text)}: {reason}");
            }

            _failed = mirror.FailedKeys;
        }
    }

    private string DescribeCounts() => $"Changes written: {mirror.Changes:N0}. Failed keys: {mirror.FailedKeys:N0}.";

    private void Show(string state, string details)
    {
        if (state != _shown.State || Stopwatch.GetElapsedTime(_shown.At) >= Interval)
        {
            _shown = (state, Stopwatch.GetTimestamp());
            context.Printer.Note($"{DateTimeOffset.UtcNow:u} {state}. {details}");
        }
    }
}
