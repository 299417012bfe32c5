using CasPaxos.Orleans.Queries;

namespace CasPaxos.Orleans;

/// <summary>
/// Says which rows a view or a projection makes from grains. Each function must be pure, because it may run at any
/// time, on any silo, and more than once. Raise the version whenever you change one.
/// </summary>
public sealed class GrainMap
{
    internal GrainMap()
    {
    }

    internal List<Func<SourceFinder, IEnumerable<GrainSource>>> Sources { get; } = [];

    internal HashSet<Type> RowTypes { get; } = [];

    /// <summary>Makes rows from a state. Each change of the state replaces all its rows.</summary>
    /// <typeparam name="TGrain">The class of the grain, or an interface for all classes that implement it.</typeparam>
    /// <typeparam name="TState">The class of the state. Older versions are upgraded first.</typeparam>
    /// <typeparam name="TRow">An entity that was given to <c>modelBuilder.AddCasPaxos</c>.</typeparam>
    /// <param name="stateName">
    /// The name in <c>[PersistentState]</c> or <c>[TransactionalState]</c>; "state" for a <c>Grain&lt;TState&gt;</c>.
    /// A transactional state is mapped with its committed value.
    /// </param>
    /// <param name="map">Returns any number of rows for a grain and its state.</param>
    public GrainMap State<TGrain, TState, TRow>(string stateName, Func<GrainId, TState, IEnumerable<TRow>> map)
        where TGrain : IAddressable
        where TRow : class
    {
        ArgumentException.ThrowIfNullOrEmpty(stateName);
        ArgumentNullException.ThrowIfNull(map);
        Sources.Add(finder => finder.FindStates(typeof(TGrain), stateName, map));
        RowTypes.Add(typeof(TRow));
        return this;
    }

    /// <summary>Adds rows for each event of a journaled grain, once and in order.</summary>
    /// <typeparam name="TGrain">The class of the grain, or an interface for all classes that implement it.</typeparam>
    /// <typeparam name="TEvent">The class of the events to map, or their base. Other events make no rows.</typeparam>
    /// <typeparam name="TRow">An entity that was given to <c>modelBuilder.AddCasPaxos</c>.</typeparam>
    /// <param name="map">Gets the grain, its <c>Version</c> after the event, and the event.</param>
    public GrainMap Events<TGrain, TEvent, TRow>(Func<GrainId, int, TEvent, IEnumerable<TRow>> map)
        where TGrain : IAddressable
        where TRow : class
    {
        ArgumentNullException.ThrowIfNull(map);
        Sources.Add(finder => finder.FindEvents(typeof(TGrain), map));
        RowTypes.Add(typeof(TRow));
        return this;
    }
}
