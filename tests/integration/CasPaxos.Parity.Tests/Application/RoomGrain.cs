using System.Threading.Channels;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace CasPaxos.Parity.Tests;

public interface IListener : IGrainObserver
{
    /// <summary>Returns the text in capitals.</summary>
    Task<string> AskAsync(string text);

    [OneWay]
    Task TellAsync(string text);
}

public enum Speaker
{
    Grain,
    BackgroundService,
    GrainService,
    CoHostedClient,
    ExternalClient,
}

public interface IRoomGrain : IResident, IGrainWithStringKey
{
    /// <summary>Returns the reference, which then belongs to the client that has called.</summary>
    Task<IListener> PassAsync(IListener listener);

    /// <summary>Lets a part of the silo tell the text to the listener, and then ask it.</summary>
    Task<string> SpeakAsync(Speaker speaker, IListener listener, string text);

    /// <summary>Lets the grain service of each of these silos write its address into the note of this name.</summary>
    Task SignAsync(SiloAddress[] silos, string prefix);
}

public sealed class RoomGrain(Worker worker, CourierClient couriers) : Resident, IRoomGrain
{
    public static async Task<string> TellAndAskAsync(IListener listener, string text)
    {
        await listener.TellAsync(text);
        return await listener.AskAsync(text);
    }

    public Task<IListener> PassAsync(IListener listener) => Task.FromResult(listener);

    public Task<string> SpeakAsync(Speaker speaker, IListener listener, string text) => speaker switch
    {
        Speaker.Grain => TellAndAskAsync(listener, text),
        Speaker.BackgroundService => worker.RunAsync(() => TellAndAskAsync(listener, text)),
        Speaker.GrainService => couriers.Of(this.GetGrainId()).SpeakAsync(listener, text),
        _ => throw new ArgumentOutOfRangeException(nameof(speaker)),
    };

    public Task SignAsync(SiloAddress[] silos, string prefix) =>
        Task.WhenAll(silos.Select(silo => couriers.On(silo).SignAsync($"{prefix}{silo}")));
}

/// <summary>Runs jobs in a silo, outside of any grain.</summary>
public sealed class Worker : BackgroundService
{
    private readonly Channel<Task> _jobs = Channel.CreateUnbounded<Task>();

    public Task<T> RunAsync<T>(Func<Task<T>> job)
    {
        var task = new Task<Task<T>>(job);
        _jobs.Writer.TryWrite(task);
        return task.Unwrap();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await foreach (var job in _jobs.Reader.ReadAllAsync(stoppingToken))
        {
            job.RunSynchronously();
        }
    }
}

public interface ICourier : IGrainService
{
    Task<string> SpeakAsync(IListener listener, string text);

    Task SignAsync(string note);
}

public sealed class Courier(GrainId id, Silo silo, ILoggerFactory loggers, IGrainFactory grains)
    : GrainService(id, silo, loggers), ICourier
{
    private readonly SiloAddress _address = silo.SiloAddress;

    public Task<string> SpeakAsync(IListener listener, string text) => RoomGrain.TellAndAskAsync(listener, text);

    public Task SignAsync(string note) => grains.GetGrain<INoteGrain>(note).WriteAsync($"{_address}");
}

public sealed class CourierClient(IServiceProvider services) : GrainServiceClient<ICourier>(services)
{
    public ICourier Of(GrainId grain) => GetGrainService(grain);

    public ICourier On(SiloAddress silo) => GetGrainService(silo);
}
