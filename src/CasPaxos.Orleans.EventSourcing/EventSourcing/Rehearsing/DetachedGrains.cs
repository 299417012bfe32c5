using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>Makes objects of a journaled grain's class outside of a silo, only to let them apply events.</summary>
internal sealed class DetachedGrains(Type grain)
{
    /// <summary>Orleans' own transition only calls the state, so no constructor needs to run for it.</summary>
    private readonly bool _hasOwnTransition = grain.GetMethods(BindingFlags.Instance | BindingFlags.NonPublic).Any(
        static one => one.Name == "TransitionState"
            && one.DeclaringType!.Assembly != typeof(JournaledGrain<>).Assembly);

    private volatile bool _hasFailed;

    /// <param name="services">Gives the constructor its arguments.</param>
    /// <param name="isWhole">False if the transition may miss fields, because the constructor needs a silo.</param>
    public object Create(IServiceProvider services, out bool isWhole)
    {
        isWhole = true;
        if (_hasOwnTransition && !_hasFailed)
        {
            try
            {
                return ActivatorUtilities.CreateInstance(services, grain);
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                _hasFailed = true;
            }
        }

        isWhole = !_hasOwnTransition;
        return RuntimeHelpers.GetUninitializedObject(grain);
    }

    /// <summary>True if a transition may have thrown only because it needs the grain's key or its services.</summary>
    public bool LacksActivation(Exception failure, bool isWhole) => _hasOwnTransition
        && failure is NullReferenceException or ArgumentException or InvalidOperationException
        && (failure.Source?.StartsWith("Orleans.", StringComparison.Ordinal) == true
            || (!isWhole && failure is NullReferenceException or ArgumentNullException));
}
