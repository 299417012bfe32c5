using System.Reflection;
using System.Reflection.Emit;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Tells from their IL which accessors and constructors only move values. A read that runs no other code gives back
/// what was written, so the write need not try it. In doubt, a method does more.
/// </summary>
internal static class MethodCode
{
    private static readonly Dictionary<short, OpCode> Codes = typeof(OpCodes).GetFields()
        .Select(static one => (OpCode)one.GetValue(null)!).ToDictionary(static one => one.Value);

    /// <summary>Returns the field that a getter returns as it is; null for any other getter.</summary>
    public static FieldInfo? FieldReadBy(MethodInfo? getter) => Decode(getter)
        is [{ Name: "ldarg.0" }, { Name: "ldfld", Target: FieldInfo field }, .. var rest]
        && rest is [{ Name: "ret" }] or [{ Name: "stloc.0" }, { Name: "br.s" }, { Name: "ldloc.0" }, { Name: "ret" }]
        ? field
        : null;

    /// <summary>Returns the field to which a setter assigns its value; null if it does anything else.</summary>
    public static FieldInfo? FieldWrittenBy(MethodInfo? setter) => Decode(setter)
        is [{ Name: "ldarg.0" }, { Name: "ldarg.1" }, { Name: "stfld", Target: FieldInfo field }, { Name: "ret" }]
        ? field
        : null;

    /// <summary>True if a constructor stores each argument in a member of its name, and looks at none.</summary>
    public static bool OnlyStoresArguments(ConstructorInfo constructor)
    {
        var code = Decode(constructor);
        return code is not [] && code.Index().All(one => one.Item switch
        {
            { Argument: > 0 and var number } => FieldSetBy(code[one.Index + 1]) is { } field
                && GeneratedMembers.AreAlike(
                    GeneratedMembers.NameOf(field).TrimEnd('@'), constructor.GetParameters()[number - 1].Name ?? ""),
            { Flow: FlowControl.Cond_Branch or FlowControl.Throw } or { Name: "ldarga" or "ldarga.s" } => false,
            { Name: "call" or "callvirt", Target: MethodBase method } call => FieldSetBy(call) is not null
                || ((method.IsStatic || method.IsConstructor) && method.GetParameters() is []),
            _ => true,
        });
    }

    private static FieldInfo? FieldSetBy(Instruction one) =>
        one.Name is "stfld" ? one.Target as FieldInfo : FieldWrittenBy(one.Target as MethodInfo);

    /// <returns>Nothing for a method without a body, or with a <c>switch</c>.</returns>
    private static List<Instruction> Decode(MethodBase? method)
    {
        var il = method?.GetMethodBody()?.GetILAsByteArray() ?? [];
        var code = new List<Instruction>();
        for (var at = 0; at < il.Length;)
        {
            var operation = Codes[il[at] == OpCodes.Prefix1.Value ? (short)((il[at] << 8) | il[at + 1]) : il[at]];
            if (operation == OpCodes.Switch)
            {
                return [];
            }

            at += operation.Size;
            var target = operation.OperandType is OperandType.InlineField or OperandType.InlineMethod
                ? method!.Module.ResolveMember(
                    BitConverter.ToInt32(il, at),
                    method.DeclaringType?.GenericTypeArguments,
                    method.IsGenericMethod ? method.GetGenericArguments() : null)
                : null;
            var argument = operation.Name switch
            {
                "ldarg.1" or "ldarg.2" or "ldarg.3" => operation.Value - OpCodes.Ldarg_0.Value,
                "ldarg.s" => il[at],
                _ => 0,
            };
            code.Add(new(operation.Name!, operation.FlowControl, target, argument));
            at += SizeOf(operation.OperandType);
        }

        return code.FindAll(static one => one.Name is not "nop");
    }

    private static int SizeOf(OperandType operand) => operand switch
    {
        OperandType.InlineNone => 0,
        OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
        OperandType.InlineVar => 2,
        OperandType.InlineI8 or OperandType.InlineR => 8,
        _ => 4,
    };

    /// <param name="Name">The name of the operation.</param>
    /// <param name="Flow">What it does to the flow of control.</param>
    /// <param name="Target">The field or method that it names.</param>
    /// <param name="Argument">The number of the argument that it loads, from 1; otherwise 0.</param>
    private readonly record struct Instruction(string Name, FlowControl Flow, MemberInfo? Target, int Argument);
}
