using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace CasPaxos.Registers;

/// <summary>JSON has the items of a dictionary or a set, but not its comparer.</summary>
internal static class JsonComparers
{
    private static readonly ConcurrentDictionary<Type, PropertyInfo?> Properties = [];

    /// <summary>Returns null for a default comparer, and for a collection without one.</summary>
    public static object? Of(object collection)
    {
        var property = Properties.GetOrAdd(collection.GetType(), static type => Array.Find(
            type.GetProperties(), static one => one.Name is "Comparer" or "KeyComparer"));
        var comparer = property?.GetValue(collection);
        return comparer is null || IsDefault(comparer, property!.PropertyType) ? null : comparer;
    }

    /// <summary>Gives a collection that is read the comparer of the initial value that it replaces.</summary>
    public static void Keep(JsonTypeInfo info)
    {
        foreach (var property in info.Kind is JsonTypeInfoKind.Object ? info.Properties : [])
        {
            if (property is { Set: { } set, PropertyType: { IsGenericType: true } type }
                && type.IsAssignableTo(typeof(IEnumerable)) && FindField(property) is { } field)
            {
                property.Set = (owner, read) => set(owner, WithComparerOf(field.GetValue(owner), read));
            }
        }
    }

    private static bool IsDefault(object comparer, Type contract)
    {
        if (comparer is StringComparer)
        {
            return contract == typeof(IEqualityComparer<string>) && StringComparer.Ordinal.Equals(comparer);
        }

        const BindingFlags Inherited = BindingFlags.Public | BindingFlags.Static | BindingFlags.FlattenHierarchy;
        return comparer.GetType() is var type && type.Assembly == typeof(object).Assembly
            && comparer.Equals(type.GetProperty(nameof(Comparer<>.Default), Inherited)?.GetValue(null));
    }

    /// <summary>A getter with logic may fail on an object that is only partly read.</summary>
    private static FieldInfo? FindField(JsonPropertyInfo property) => property.AttributeProvider switch
    {
        PropertyInfo one =>
            one.DeclaringType!.GetField($"<{one.Name}>k__BackingField", BindingFlags.NonPublic | BindingFlags.Instance),
        var other => other as FieldInfo,
    };

    private static object? WithComparerOf(object? initial, object? read)
    {
        if (initial is null || read is not IEnumerable items || Of(initial) is not { } comparer || Of(read) is not null)
        {
            return read;
        }

        var copier = Array.Find(initial.GetType().GetConstructors(), one => one.GetParameters() is [var all, var by]
            && all.ParameterType.IsInstanceOfType(read) && by.ParameterType.IsInstanceOfType(comparer));
        try
        {
            // Stored keys may be equal for this comparer. It is better to lose the comparer than one of them.
            return copier?.Invoke([read, comparer]) is IEnumerable copy
                && copy.Cast<object>().Count() == items.Cast<object>().Count() ? copy : read;
        }
        catch (TargetInvocationException clash) when (clash.InnerException is ArgumentException)
        {
            return read;
        }
    }
}
