using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Guarding;

/// <summary>Wants to know of the death of any other silo.</summary>
internal interface IDeathListener
{
    /// <summary>Comes on any thread, and several times for one death.</summary>
    void OnDeath();
}

/// <summary>Tells the guarded states of a silo that another silo has died.</summary>
internal sealed class SiloDeaths : ISiloStatusListener
{
    /// <summary>The first question may go through a silo that has not heard the news, and is then lost.</summary>
    private static readonly TimeSpan[] Pauses = [TimeSpan.Zero, TimeSpan.FromSeconds(0.5), TimeSpan.FromSeconds(1.5)];

    /// <summary>Weak, so that a state ends with its activation.</summary>
    private readonly ConditionalWeakTable<IDeathListener, object?> _listeners = [];

    private ISiloStatusOracle? _membership;

    public void Add(IGrainContext grain, IDeathListener listener)
    {
        _listeners.Add(listener, null);
        if (_membership is null && grain.ActivationServices.GetRequiredService<ISiloStatusOracle>() is var membership
            && Interlocked.Exchange(ref _membership, membership) is null)
        {
            membership.SubscribeToSiloStatusEvents(this);
        }
    }

    public void SiloStatusChangeNotification(SiloAddress updatedSilo, SiloStatus status)
    {
        if (status == SiloStatus.Dead && !updatedSilo.Equals(_membership!.SiloAddress))
        {
            Detached.Run(TellAsync).Ignore();
        }
    }

    private async Task TellAsync()
    {
        foreach (var pause in Pauses)
        {
            await Task.Delay(pause);
            foreach (var (listener, _) in _listeners)
            {
                listener.OnDeath();
            }
        }
    }
}
