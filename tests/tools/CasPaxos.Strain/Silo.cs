using System.Diagnostics;
using CasPaxos.Testing;

namespace CasPaxos.Strain;

/// <summary>One silo of the application. Like a supervisor, it starts the process again if it ends by itself.</summary>
internal sealed class Silo(Uri url, LoggedProcess process) : IAsyncDisposable, ILeftover
{
    private static readonly HttpClient Http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromMinutes(10) };

    private readonly Lock _gate = new();
    private bool _isHeld = true;

    public LoggedProcess Process => process;

    public bool IsReady { get; private set; }

    /// <summary>True while the load balancer sends it no requests, although it is ready.</summary>
    public bool IsAvoided { get; set; }

    /// <summary>How often the process has ended by itself.</summary>
    public int Ends { get; private set; }

    public async Task StartAsync()
    {
        lock (_gate)
        {
            process.Start();
            _isHeld = false;
        }

        LeftoverCollector.Add(this);
        await Eventually.HoldsAsync(() => Task.FromResult(IsReady));
        IsAvoided = false;
    }

    /// <summary>Starts no further process.</summary>
    public void Hold()
    {
        lock (_gate)
        {
            (_isHeld, IsReady) = (true, false);
        }

        LeftoverCollector.Forget(this);
    }

    /// <summary>Stops the silo in order, as Kubernetes does, and starts it again.</summary>
    public async Task RestartAsync()
    {
        Hold();
        await Task.Delay(TimeSpan.FromSeconds(1));
        var clock = Stopwatch.StartNew();
        if (process.Id is not null)
        {
            await process.StopAsync();
        }

        var stop = clock.Elapsed;
        await StartAsync();
        using var started = process.Id is { } id ? System.Diagnostics.Process.GetProcessById(id) : null;
        Console.WriteLine(
            $"  A silo has stopped in {stop.TotalSeconds:F1} s, and started in " +
            $"{(clock.Elapsed - stop).TotalSeconds:F1} s, " +
            $"with {started?.TotalProcessorTime.TotalSeconds:F1} s of CPU.");
    }

    public async Task SuperviseAsync()
    {
        lock (_gate)
        {
            if (!_isHeld && process.Id is null)
            {
                (IsReady, Ends) = (false, Ends + 1);
                process.Start();
            }

            if (_isHeld || IsReady)
            {
                return;
            }
        }

        try
        {
            await Http.GetStringAsync(new Uri(url, "ready")).WaitAsync(TimeSpan.FromSeconds(1));
            lock (_gate)
            {
                IsReady = !_isHeld;
            }
        }
        catch (Exception failure) when (failure is HttpRequestException or TimeoutException)
        {
            // It is still starting.
        }
    }

    public async Task<T> PostAsync<T>(string path, int[]? numbers = null)
    {
        using var answer = await Http.PostAsJsonAsync(new Uri(url, path), numbers);
        return (await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<T>())!;
    }

    public async Task PostAsync(string path)
    {
        using var answer = await Http.PostAsync(new Uri(url, path), content: null);
        answer.EnsureSuccessStatusCode();
    }

    /// <summary>Otherwise the supervision would start silos again while the campaign is interrupted.</summary>
    public void Remove()
    {
        Hold();
        process.Remove();
    }

    public ValueTask DisposeAsync()
    {
        Hold();
        return process.DisposeAsync();
    }
}
