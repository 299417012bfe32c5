using System.Diagnostics;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The silos, as one workload calls them.</summary>
internal sealed class Silos(EventCluster cluster, HttpClient http, string workload)
{
    public string Workload => workload;

    /// <summary>The factor for the pauses of writers.</summary>
    public int Slowness => cluster.IsCrowded ? 4 : 1;

    public string LastFailure { get; private set; } = "none";

    /// <summary>Asks a random silo. Returns null if it fails or is silent, so that the outcome is unknown.</summary>
    public async Task<string?> AskAsync(string request)
    {
        try
        {
            using var content = new StringContent(request);
            var silo = cluster.Nodes.Where(static node => node.TakesCalls).Shuffle().First();
            using var answer = await http.PostAsync(new Uri(silo.HttpUrl, workload), content);
            var text = await answer.Content.ReadAsStringAsync();
            if (answer.IsSuccessStatusCode)
            {
                return text;
            }

            LastFailure = text;
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            LastFailure = failure.Message;
        }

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
