using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Emit;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Finds the names under which a grain class can ask for durable collections.</summary>
internal static class CollectionNames
{
    private const BindingFlags All = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public
        | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The last byte of the token of a string.</summary>
    private const byte StringTable = 0x70;

    /// <summary>Returns the keys of its constructor. If it can also add collections, each text in its code.</summary>
    public static HashSet<string> Of(Type grain)
    {
        var parameters = grain.GetConstructors().SelectMany(static one => one.GetParameters());
        HashSet<string> names =
        [
            .. parameters.Select(static one => one.GetCustomAttribute<FromKeyedServicesAttribute>()?.Key)
                .OfType<string>(),
        ];
        for (var type = grain; type is not null && type.Assembly != typeof(Grain).Assembly; type = type.BaseType)
        {
            names.UnionWith(ListMethods(type).Where(AddsCollections).SelectMany(ListTexts));
        }

        return names;
    }

    private static IEnumerable<MethodBase> ListMethods(Type type) =>
        [.. type.GetMethods(All), .. type.GetConstructors(All), .. type.GetNestedTypes(All).SelectMany(ListMethods)];

    private static bool AddsCollections(MethodBase method) =>
        ListOperands(method, OpCodes.Call).Concat(ListOperands(method, OpCodes.Callvirt)).Any(token => TryResolve(
            () => method.Module.ResolveMethod(
                token,
                method.DeclaringType!.GetGenericArguments(),
                method.IsGenericMethod ? method.GetGenericArguments() : null)?.Name) is { } name
            && (name.StartsWith("GetOrAdd", StringComparison.Ordinal)
                || name is "RegisterStateMachine" or "GetRequiredKeyedService" or "GetKeyedService"));

    private static IEnumerable<string> ListTexts(MethodBase method) => ListOperands(method, OpCodes.Ldstr)
        .Where(static token => token >>> 24 == StringTable)
        .Select(token => TryResolve(() => method.Module.ResolveString(token))).OfType<string>();

    /// <summary>Other bytes may look like the instruction, and give a token that stands for nothing.</summary>
    private static IEnumerable<int> ListOperands(MethodBase method, OpCode instruction)
    {
        var code = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        return Enumerable.Range(0, Math.Max(0, code.Length - sizeof(int))).Where(at => code[at] == instruction.Value)
            .Select(at => BinaryPrimitives.ReadInt32LittleEndian(code.AsSpan(at + 1)));
    }

    private static string? TryResolve(Func<string?> resolve)
    {
        try
        {
            return resolve();
        }
        catch (Exception failure) when (failure is ArgumentException or BadImageFormatException)
        {
            return null;
        }
    }
}
