using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Guarding;

/// <summary>The private names of Orleans that the drain needs. The guard also works without the drain.</summary>
internal static class DrainInternals
{
    public const string Activation = "Orleans.Runtime.ActivationData, Orleans.Runtime";
    public const string Registry = "Orleans.Transactions.ResourceFactoryRegistry`1, Orleans.Transactions";

    private const string Directory = "Orleans.Runtime.GrainDirectory.LocalGrainDirectory, Orleans.Runtime";
    private const string Resolver = "Orleans.Runtime.GrainDirectory.GrainDirectoryResolver, Orleans.Runtime";
    private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance;

    private static readonly Type? DirectoryType = Type.GetType(Directory);
    private static readonly Type? ResolverType = Type.GetType(Resolver);

    private static readonly (string Type, string Members)[] Names =
    [
        (Activation, "_lock _runningRequests _waitingRequests _workSignal IsValid DeactivationReason"),
        ("Orleans.Runtime.Message, Orleans.Core", "BodyObject IsAlwaysInterleave IsLocalOnly"),
        (Directory, "GetPrimaryForGrain"),
        (Resolver, "IsUsingDefaultDirectory"),
        (Registry, "Count"),
        ("Orleans.Transactions.State.TransactionManager`1, Orleans.Transactions", "queue"),
        ("Orleans.Transactions.State.TransactionQueue`1, Orleans.Transactions", "commitQueue RWLock"),
        ("Orleans.Transactions.CommitQueue`1, Orleans.Transactions", "Count Elements"),
        ("Orleans.Transactions.TransactionRecord`1, Orleans.Transactions", "TransactionId"),
        ("Orleans.Transactions.State.ReadWriteLock`1, Orleans.Transactions", "currentGroup AbortQueuedTransactions"),
        ("Orleans.Transactions.State.ReadWriteLock`1+LockGroup, Orleans.Transactions", "Next"),
    ];

    /// <summary>What the drain needs of the types of some members.</summary>
    private static readonly Dictionary<string, Func<Type, bool>> Shapes = new()
    {
        ["_lock"] = static type => type == typeof(Lock),
        ["_runningRequests"] = static type =>
            type.IsAssignableTo(typeof(IDictionary)) && type.GenericTypeArguments is [{ Name: "Message" }, _],
        ["_waitingRequests"] = static type => type.IsAssignableTo(typeof(IList))
            && type.GenericTypeArguments is [{ GenericTypeArguments: [{ Name: "Message" }, _] } entry]
            && entry.IsAssignableTo(typeof(ITuple)),
        ["_workSignal"] = static type => type.GetMember("Signal", Any) is [MethodInfo],
        ["Elements"] = static type => type.IsAssignableTo(typeof(IEnumerable)),
        ["TransactionId"] = static type => type == typeof(Guid),
        ["DeactivationReason"] = static type => type == typeof(DeactivationReason),
    };

    /// <summary>Those of the loaded Orleans. If there is one, nothing here is used.</summary>
    public static IReadOnlyList<string> Missing { get; } = FindMissing(new());

    /// <summary>Returns the names that an Orleans lacks, or has with another type.</summary>
    public static IReadOnlyList<string> FindMissing(LoadedOrleans orleans) =>
    [
        .. from one in Names
           let name = one.Type.Split(", ")
           from member in one.Members.Split(' ')
           where orleans.Find(name[1], name[0])?.GetMember(member, Any) is not [var found] || !Fits(found)
           select $"{name[0]}.{member}",
    ];

    /// <summary>Returns the silo that has a grain's entry in Orleans' own directory; null with another one.</summary>
    public static SiloAddress? FindDirectoryOwner(IServiceProvider silo, GrainId grain) =>
        Call(silo.GetRequiredService(ResolverType!), "IsUsingDefaultDirectory", grain.Type) is true
            ? (SiloAddress?)Call(silo.GetRequiredService(DirectoryType!), "GetPrimaryForGrain", grain)
            : null;

    /// <summary>Reads a property or a field, also a private one of a base class. Null if there is none.</summary>
    public static object? Read(object owner, string member)
    {
        for (var type = owner.GetType(); type is not null; type = type.BaseType)
        {
            switch (type.GetMember(member, Any))
            {
                case [FieldInfo field]:
                    return field.GetValue(owner);
                case [PropertyInfo property]:
                    return property.GetValue(owner);
            }
        }

        return null;
    }

    public static void Write(object owner, string property, object value) =>
        owner.GetType().GetProperty(property, Any)!.SetValue(owner, value);

    public static object? Call(object owner, string method, params object[] arguments) =>
        owner.GetType().GetMethod(method, Any)!.Invoke(owner, arguments);

    private static bool Fits(MemberInfo member) => !Shapes.TryGetValue(member.Name, out var fits)
        || fits((member as FieldInfo)?.FieldType ?? (member as PropertyInfo)?.PropertyType ?? typeof(void));
}
