using System.Diagnostics;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The silos, as one workload calls them.</summary>
/// <param name="seconds">The timeout of a request.</param>
internal sealed class Silos(ApplicationCluster cluster, string workload, int seconds = 8)
{
    public string Workload => workload;

    /// <summary>The factor for the pauses of writers.</summary>
    public int Slowness => cluster.Teams > 1 ? 4 : 1;

    public string LastFailure { get; private set; } = "none";

    /// <summary>Asks a random silo. Returns null if it fails or is silent, so that the outcome is unknown.</summary>
    public async Task<string?> AskAsync(string request)
    {
        var silo = cluster.Hosts.Where(static silo => silo.TakesCalls).Shuffle().First();
        var reply = await silo.AskAsync(workload, request, seconds);
        if (reply.Answer is { } answer)
        {
            return answer;
        }

        LastFailure = reply.Text;
        cluster.CallFailed?.Invoke($"{workload}: {LastFailure}");
        return null;
    }

    /// <summary>Repeats a request until a silo answers it.</summary>
    public async Task<string> InsistAsync(string request)
    {
        string? answer = null;
        return await WaitAsync(async () => (answer = await AskAsync(request)) is null ? 1 : 0)
            ? answer!
            : throw new TimeoutException($"{workload}: no silo answers '{request}'. The last failure: {LastFailure}");
    }

    /// <summary>Insists on a request whose answer is a list of numbers.</summary>
    public async Task<long[]> ReadAsync(string request) => Array.ConvertAll(
        (await InsistAsync(request)).Split(' ', StringSplitOptions.RemoveEmptyEntries), Application.Features.Parse);

    /// <summary>Waits until nothing is lacking. Returns false if the patience ends without progress.</summary>
    public async Task<bool> WaitAsync(Func<Task<int>> lacking)
    {
        var (least, stalled) = (int.MaxValue, Stopwatch.StartNew());
        for (; await lacking() is > 0 and var count; await Task.Delay(250))
        {
            if (count < least)
            {
                least = count;
                stalled.Restart();
            }
            else if (stalled.Elapsed > cluster.Patience)
            {
                return false;
            }
        }

        return true;
    }
}
