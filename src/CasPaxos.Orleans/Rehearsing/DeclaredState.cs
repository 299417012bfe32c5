using System.Reflection;
using Orleans.Providers;

namespace CasPaxos.Orleans.Rehearsing;

internal enum StateKind
{
    Persistent,
    Transactional,
    Journal,
}

/// <summary>A state that a grain class keeps in a grain storage.</summary>
/// <param name="Name">The name of the state.</param>
/// <param name="Storage">The name of the storage.</param>
/// <param name="Type">The class that Orleans passes to the storage; null if the grain does not show it.</param>
/// <param name="Kind">Who keeps it: the grain itself, its transactions, or its provider of log consistency.</param>
internal sealed record DeclaredState(string Name, string Storage, Type? Type, StateKind Kind)
{
    // By name, because this library does not reference the packages of transactions and event sourcing.
    private const string Transactional = "Orleans.Transactions.Abstractions.TransactionalStateAttribute";
    private const string TransactionalRecord = "Orleans.Transactions.TransactionalStateRecord`1";
    private const string Journaled = "Orleans.EventSourcing.LogConsistentGrain`1";

    public static IEnumerable<DeclaredState> ListOf(Type grain)
    {
        foreach (var parameter in grain.GetConstructors().SelectMany(static one => one.GetParameters()))
        {
            if (parameter.ParameterType.GenericTypeArguments is [var type] && Find(parameter, type) is { } state)
            {
                yield return state;
            }
        }

        var storage = OrDefault(grain.GetCustomAttribute<StorageProviderAttribute>()?.ProviderName);
        for (var parent = grain.BaseType; parent is not null; parent = parent.BaseType)
        {
            var definition = parent.IsGenericType ? parent.GetGenericTypeDefinition() : null;
            if (definition == typeof(Grain<>))
            {
                yield return new("state", storage, parent.GenericTypeArguments[0], StateKind.Persistent);
            }
            else if (definition?.FullName == Journaled)
            {
                yield return new(grain.FullName!, storage, Type: null, StateKind.Journal);
            }
        }
    }

    public static string OrDefault(string? provider) =>
        string.IsNullOrWhiteSpace(provider) ? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME : provider;

    private static DeclaredState? Find(ParameterInfo parameter, Type type)
    {
        if (parameter.GetCustomAttribute<PersistentStateAttribute>() is { } state)
        {
            var name = string.IsNullOrEmpty(state.StateName) ? parameter.Name! : state.StateName;
            return new(name, OrDefault(state.StorageName), type, StateKind.Persistent);
        }

        return parameter.CustomAttributes.FirstOrDefault(static one => one.AttributeType.FullName == Transactional)
            is { ConstructorArguments: [var stateName, var storage] } attribute
            ? new(
                stateName.Value as string ?? parameter.Name!,
                OrDefault(storage.Value as string),
                attribute.AttributeType.Assembly.GetType(TransactionalRecord)?.MakeGenericType(type),
                StateKind.Transactional)
            : null;
    }
}
