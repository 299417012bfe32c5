using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Parity.Tests;

/// <summary>A silo that can start again with the same settings.</summary>
public interface ISilo : IAsyncDisposable
{
    /// <summary>Completes when the silo has joined the cluster.</summary>
    Task StartAsync();

    /// <summary>Stops the silo gracefully, and fails if the silo reports a failure.</summary>
    Task StopAsync();
}

/// <summary>A silo in the process of the tests.</summary>
internal sealed class HostedSilo(string[] settings) : ISilo
{
    private IHost? _host;

    public IServiceProvider Services => _host!.Services;

    public Task StartAsync() => Task.Run(() => (_host = Hosts.BuildSilo(settings)).StartAsync());

    public Task StopAsync() => EndAsync(CancellationToken.None);

    /// <summary>Stops the silo as a host does whose <c>ShutdownTimeout</c> has passed.</summary>
    public async Task AbortAsync()
    {
        try
        {
            await EndAsync(new CancellationToken(canceled: true));
        }
        catch (Exception cut) when (cut is OperationCanceledException or AggregateException)
        {
            // Some services report that they had no time to stop.
        }
    }

    /// <summary>Does not wait forever: after a failed test, a node may be left without a quorum.</summary>
    public async ValueTask DisposeAsync() => await Task.WhenAny(StopAsync(), Task.Delay(TimeSpan.FromMinutes(1)));

    private Task EndAsync(CancellationToken hurry) => Task.Run(
        async () =>
        {
            using var host = Interlocked.Exchange(ref _host, null);
            await (host?.StopAsync(hurry) ?? Task.CompletedTask);
        },
        CancellationToken.None);
}

/// <summary>A silo in a process of its own. It stops by SIGTERM.</summary>
internal sealed class ProcessSilo(string[] settings)
    : LoggedProcess(Path.GetTempFileName(), ["dotnet", "exec", typeof(Hosts).Assembly.Location, .. settings]), ISilo
{
    public async Task StartAsync()
    {
        var before = ReadLog().Length;
        Start();
        await Eventually.HoldsAsync(() => Task.FromResult(
            Id is null || ReadLog().IndexOf("Application started", before, StringComparison.Ordinal) >= 0));
        Assert.True(Id is not null, ReadLog());
    }

    async Task ISilo.StopAsync() => Assert.True(await StopAsync() == 0, ReadLog());

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        File.Delete(Log);
    }
}
