using System.Reflection;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.EventSourcing;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Queries;

/// <summary>Finds where the grains of a mapping keep their data. It refuses a mapping that would stay empty.</summary>
internal sealed class SourceFinder(QueryDefinition definition, IServiceProvider services)
{
    public IEnumerable<GrainSource> FindStates<TState, TRow>(
        Type grain, string stateName, Func<GrainId, TState, IEnumerable<TRow>> map)
        where TRow : class
    {
        var declared = FindClasses(grain)
            .SelectMany(DeclaredState.ListOf, static (type, state) => (Class: type, State: state))
            .Where(static one => one.State.Type is not null).ToList();
        var found = declared.Where(one => one.State.Name == stateName).Distinct().ToList();
        if (found is [] || found.Exists(static one => one.State.Type != typeof(TState) && !Commits(one.State.Type!)))
        {
            var known = declared.Select(static one =>
                $"'{one.State.Name}' of class {(TransactionalClass.StateOf(one.State.Type!) ?? one.State.Type!).Name}");
            throw definition.Refuse(
                $"{grain.Name} has no persistent state '{stateName}' of class {typeof(TState).Name}. It declares " +
                $"{string.Join(", ", known.Distinct().DefaultIfEmpty("none"))}. Durable collections cannot be mapped.");
        }

        return from one in found
               let storage = FindStorage(one.Class, one.State.Storage)
               let committed = Commits(one.State.Type!) ? TransactionalCodec.Of(one.State.Type, storage.Codec) : null
               select new StateSource(
                   storage,
                   TypeOf(one.Class),
                   stateName,
                   typeof(TRow),
                   (id, record) => Read(storage, committed, record) is { } state ? map(id, state) : []);

        static bool Commits(Type record) => TransactionalClass.StateOf(record) == typeof(TState);

        static TState? Read(StorageParts storage, TransactionalCodec? committed, GrainStateRecord record) =>
            committed is null
                ? storage.Codec.Read<TState>(record, owner: null)
                : (TState?)committed.ReadCommitted(record);
    }

    public IEnumerable<GrainSource> FindEvents<TEvent, TRow>(
        Type grain, Func<GrainId, int, TEvent, IEnumerable<TRow>> map)
        where TRow : class
    {
        foreach (var type in FindClasses(grain))
        {
            if (FindEventBase(type) is not { } events
                || !(events.IsAssignableFrom(typeof(TEvent)) || events.IsAssignableTo(typeof(TEvent))
                    || typeof(TEvent).IsInterface))
            {
                throw definition.Refuse(
                    $"{type.Name} is not a JournaledGrain with events of class {typeof(TEvent).Name}.");
            }

            var name = DeclaredState.OrDefault(
                type.GetCustomAttribute<LogConsistencyProviderAttribute>()?.ProviderName);
            var provider = services.GetKeyedService<ILogViewAdaptorFactory>(name) as EventProvider
                ?? throw definition.Refuse(
                    $"{type.Name} uses the provider '{name}'. Add that with AddCasPaxosLogConsistencyProvider.");

            // The grain has serialized its events as their base class.
            var decode = typeof(EventRecords).GetMethod(nameof(EventRecords.ReadEvent))!.MakeGenericMethod(events)
                .CreateDelegate<Func<ReadOnlyMemory<byte>, object>>(provider.Records);
            yield return new EventSource(
                provider,
                TypeOf(type),
                typeof(TRow),
                decode,
                (id, number, raised) => raised is TEvent wanted ? map(id, number, wanted) : []);
        }
    }

    private static Type? FindEventBase(Type? type) => type is null ? null
        : type.IsGenericType && type.GetGenericTypeDefinition() == typeof(JournaledGrain<,>)
            ? type.GenericTypeArguments[1]
            : FindEventBase(type.BaseType);

    private GrainType TypeOf(Type grain) => services.GetRequiredService<GrainTypeResolver>().GetGrainType(grain);

    private List<Type> FindClasses(Type grain) => services
        .GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
        .Select(type => grain.IsConstructedGenericType && grain.GetGenericTypeDefinition() == type ? grain : type)
        .Where(type => type is { IsAbstract: false, ContainsGenericParameters: false } && type.IsAssignableTo(grain))
        .ToList() is [_, ..] found
        ? found
        : throw definition.Refuse(
            $"This silo has no grain class for {grain.Name}. Name a generic grain by its class, with its arguments.");

    private StorageParts FindStorage(Type grain, string name) =>
        services.GetKeyedService<IGrainStorage>(name) is (CasPaxosGrainStorage or MovingGrainStorage) and var storage
        && services.GetKeyedService<StorageParts>(name) is { } parts && parts.Storage == storage
            ? parts
            : throw definition.Refuse(
                $"{grain.Name} uses the storage '{name}', which is missing, another provider, or a wrapper. Add it " +
                "with AddCasPaxosGrainStorage.");
}
