using System.Collections;
using System.Runtime.CompilerServices;
using Orleans.Serialization.Invocation;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// Keeps a deactivating activation from ending, and lets it take chosen calls. Orleans ends an activation when it has
/// no running call, and until then runs only local messages from the front of its queue. The ticks of timers are such
/// messages, so a barrier that is not local stands before them.
/// </summary>
internal sealed class HeldActivation
{
    private readonly Lock _gate;
    private readonly IDictionary _running;
    private readonly IList _waiting;
    private readonly object _signal;
    private readonly object _hold;
    private readonly object _barrier;
    private readonly HashSet<object> _admitted = [];

    private HeldActivation(IGrainContext grain)
    {
        _gate = (Lock)DrainInternals.Read(grain, "_lock")!;
        _running = (IDictionary)DrainInternals.Read(grain, "_runningRequests")!;
        _waiting = (IList)DrainInternals.Read(grain, "_waitingRequests")!;
        _signal = DrainInternals.Read(grain, "_workSignal")!;
        Reason = (DeactivationReason)DrainInternals.Read(grain, "DeactivationReason")!;
        var entry = _running.GetType().GetGenericArguments();
        _hold = Activator.CreateInstance(entry[0], nonPublic: true)!;
        DrainInternals.Write(_hold, "IsAlwaysInterleave", true);
        var queued = _waiting.GetType().GenericTypeArguments[0];
        _barrier = Activator.CreateInstance(
            queued,
            Activator.CreateInstance(entry[0], nonPublic: true),
            Activator.CreateInstance(queued.GenericTypeArguments[1]))!;
        lock (_gate)
        {
            _running.Add(_hold, Activator.CreateInstance(entry[1]));

            // Orleans forwards the whole queue of a stuck grain at once, and would try that with the barrier too.
            if (Reason.ReasonCode != DeactivationReasonCode.ActivationUnresponsive)
            {
                _waiting.Insert(0, _barrier);
            }
        }
    }

    public DeactivationReason Reason { get; }

    public bool RunsCalls
    {
        get
        {
            lock (_gate)
            {
                return _running.Count > 1;
            }
        }
    }

    /// <summary>Call it while Orleans announces the deactivation. Null if the grain has never taken calls.</summary>
    public static HeldActivation? TryHold(IGrainContext grain) =>
        DrainInternals.Missing is [] && DrainInternals.Read(grain, "IsValid") is true ? new(grain) : null;

    /// <summary>Call it on the activation's scheduler. The calls keep their order, and their interleaving.</summary>
    public void Admit(Func<IInvokable, bool> isWanted)
    {
        var front = 0;
        lock (_gate)
        {
            for (var place = 0; place < _waiting.Count; place++)
            {
                var entry = (ITuple)_waiting[place]!;
                var message = entry[0]!;
                if (DrainInternals.Read(message, "BodyObject") is IInvokable request && isWanted(request))
                {
                    DrainInternals.Write(message, "IsLocalOnly", true);
                    _admitted.Add(message);
                    _waiting.RemoveAt(place);
                    _waiting.Insert(front++, entry);
                }
            }
        }

        if (front > 0)
        {
            DrainInternals.Call(_signal, "Signal");
        }
    }

    /// <summary>
    /// Lets timers tick only while a call runs that may be waiting for them. Call it before <see cref="Admit"/>.
    /// </summary>
    public void TickOnlyForCalls()
    {
        lock (_gate)
        {
            _waiting.Remove(_barrier);
            var runsOnlyTicks = _running.Keys.Cast<object>().All(message => message == _hold
                || (DrainInternals.Read(message, "IsLocalOnly") is true && !_admitted.Contains(message)));
            if (runsOnlyTicks && Reason.ReasonCode != DeactivationReasonCode.ActivationUnresponsive)
            {
                _waiting.Insert(0, _barrier);
            }
        }

        DrainInternals.Call(_signal, "Signal");
    }

    /// <summary>Orleans would drop a local message that has not run, instead of forwarding it.</summary>
    public void Release()
    {
        lock (_gate)
        {
            foreach (var message in _admitted)
            {
                DrainInternals.Write(message, "IsLocalOnly", false);
            }

            _waiting.Remove(_barrier);
            _running.Remove(_hold);
        }

        DrainInternals.Call(_signal, "Signal");
    }
}
