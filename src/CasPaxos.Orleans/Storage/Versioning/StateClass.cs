using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Orleans.Guarding;

namespace CasPaxos.Orleans.Storage;

/// <summary>What the <see cref="StateVersionAttribute"/> says about the class of a state.</summary>
internal sealed class StateClass
{
    private static readonly ConcurrentDictionary<Type, StateClass> Known = [];

    private StateClass(Type type)
    {
        type = TransactionalClass.StateOf(type) ?? type; // Orleans' record has the version of the states in it.
        var declared = type.GetCustomAttribute<StateVersionAttribute>();
        Version = declared?.Version ?? GrainStateRecord.FirstVersion;
        IsDeclared = declared is not null;
        Name = type.Name;
        Problem = FindProblem(type, declared);
        if (declared?.StoredName is { } name)
        {
            Renaming = new((type.IsGenericType ? type.GetGenericTypeDefinition() : type).FullName!, name.Trim());
        }
    }

    /// <summary>The name of the application's class.</summary>
    public string Name { get; }

    public int Version { get; }

    public bool IsDeclared { get; }

    public bool IsFirst => Version == GrainStateRecord.FirstVersion;

    /// <summary>Null unless the class has another name in stored JSON.</summary>
    public JsonRenaming? Renaming { get; }

    /// <summary>Says why no state of this class can be read or written; null if it can.</summary>
    public string? Problem { get; }

    public static StateClass Of<T>() => Cache<T>.Class;

    public static StateClass Of(Type type) => Known.GetOrAdd(type, static type => new(type));

    /// <summary>Says why a grain class cannot run; null if it can. A journal would ignore the version.</summary>
    public static string? FindProblemOfGrain(Type grain)
    {
        for (var type = grain.BaseType; type is not null; type = type.BaseType)
        {
            if (type is { Namespace: "Orleans.EventSourcing", Name: "JournaledGrain`2" }
                && FindVersionedArgument(type) is { } versioned)
            {
                return $"{versioned.Name} has a [StateVersion], but {grain.Name} is a journaled grain, whose states " +
                    "and events get no upgrades. Use a class without it, and see docs/event-sourcing.md.";
            }
        }

        return null;
    }

    private static string? FindProblem(Type type, StateVersionAttribute? declared) => declared switch
    {
        { Version: < GrainStateRecord.FirstVersion } =>
            $"{type.Name} has [StateVersion({declared.Version})], but a version must be 1 or more.",
        { StoredName: { } name } when !JsonRenaming.IsName(name.Trim()) =>
            $"The StoredName of {type.Name} is '{name}', but must be the name of a class with its namespace and " +
            "without its assembly, such as Shop.Order.",
        null when FindVersionedArgument(type) is { } inner =>
            $"{inner.Name} has a [StateVersion], but is stored inside a {type.Name}, where it gets no upgrades. Give " +
            "the whole state a class with a [StateVersion].",
        _ => null,
    };

    private static Type? FindVersionedArgument(Type type) =>
        (type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments)
        .Select(static argument => Of(argument).IsFirst ? FindVersionedArgument(argument) : argument)
        .FirstOrDefault(static found => found is not null);

    private static class Cache<T>
    {
        public static readonly StateClass Class = new(typeof(T));
    }
}
