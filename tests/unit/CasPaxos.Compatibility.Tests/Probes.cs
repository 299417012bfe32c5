using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Compatibility.Tests;

/// <summary>An application that uses every public member of a release, with one use in each line.</summary>
internal sealed class Probes
{
    private static readonly SymbolDisplayFormat Qualified = SymbolDisplayFormat.FullyQualifiedFormat
        .AddMiscellaneousOptions(SymbolDisplayMiscellaneousOptions.IncludeNullableReferenceTypeModifier);

    private readonly List<(string Member, string Code)> _lines = [];

    /// <summary>Of the type and the method whose uses are being added.</summary>
    private ITypeParameterSymbol[] _generics = [];

    public Probes(Libraries release)
    {
        var types = release.Assemblies.SelectMany(assembly => TypesIn(assembly.GlobalNamespace)).ToList();
        var spaces = types.Select(type => $"using {type.ContainingNamespace}; ").Distinct();
        _lines.Add(("the usings", string.Concat(spaces)));
        foreach (var type in types)
        {
            _generics = [.. type.TypeParameters];
            AddType(type);
            foreach (var member in type.GetMembers().Where(IsPublic))
            {
                _generics = [.. type.TypeParameters, .. (member as IMethodSymbol)?.TypeParameters ?? []];
                AddMember(type, member);
            }
        }
    }

    public int Count => _lines.Count;

    public string Source => string.Join('\n', _lines.Select(line => line.Code));

    /// <summary>The member whose use has caused a problem, such as <c>Type.Member</c> or <c>new Type</c>.</summary>
    public string MemberOf(Diagnostic problem) => LineOf(problem).Member;

    public string Describe(Diagnostic problem) => $"{problem.Id} {problem.GetMessage(null)} {LineOf(problem).Code}";

    private (string Member, string Code) LineOf(Diagnostic problem) =>
        _lines[problem.Location.GetLineSpan().StartLinePosition.Line];

    private static bool IsPublic(ISymbol symbol) => symbol.DeclaredAccessibility == Accessibility.Public;

    private static IEnumerable<INamedTypeSymbol> TypesIn(INamespaceOrTypeSymbol outer) =>
        from member in outer.GetMembers().OfType<INamespaceOrTypeSymbol>()
        where IsPublic(member) && member.CanBeReferencedByName && member.Name != "OrleansCodeGen"
        from type in member is INamedTypeSymbol self ? TypesIn(self).Prepend(self) : TypesIn(member)
        select type;

    /// <summary>Writes our types by their simple names, as applications do, and all others in full.</summary>
    private static string Name(ITypeSymbol type) => System.Text.RegularExpressions.Regex.Replace(
        string.Concat(type.ToDisplayParts(Qualified).Select(
            part => part.Symbol is INamespaceSymbol { IsGlobalNamespace: false } ? $"{part}@" : $"{part}")),
        @"global::CasPaxos@\.(\w+@\.)*|@",
        "");

    private static string Modifier(IParameterSymbol parameter) => parameter.RefKind switch
    {
        RefKind.Out => "out ",
        RefKind.Ref => "ref ",
        _ => "",
    };

    private static string Declare(IEnumerable<IParameterSymbol> parameters) =>
        string.Join(", ", parameters.Select(one => $"{Modifier(one)}{Name(one.Type)} @{one.Name}"));

    /// <summary>The arguments by position, by name, and without the optional ones.</summary>
    private static IEnumerable<string> Arguments(IEnumerable<IParameterSymbol> parameters) => new[]
    {
        parameters.Select(one => $"{Modifier(one)}@{one.Name}"),
        parameters.Select(one => $"@{one.Name}: {Modifier(one)}@{one.Name}"),
        parameters.Where(one => !one.IsOptional).Select(one => $"{Modifier(one)}@{one.Name}"),
    }.Select(list => string.Join(", ", list)).Distinct();

    private static string Listed(IEnumerable<ITypeParameterSymbol> generics) =>
        generics.Any() ? $"<{string.Join(", ", generics.Select(one => one.Name))}>" : "";

    private static string Where(ITypeParameterSymbol generic)
    {
        string[] constraints =
        [
            .. generic.HasReferenceTypeConstraint ? ["class"] : Array.Empty<string>(),
            .. generic.ConstraintTypes.Select(Name),
            .. generic.HasConstructorConstraint ? ["new()"] : Array.Empty<string>(),
        ];
        return constraints is [] ? "" : $" where {generic.Name} : {string.Join(", ", constraints)}";
    }

    private void Add(string member, string body, string bases = "") => _lines.Add((
        member,
        $"class Probe{_lines.Count}{Listed(_generics)}{bases}{string.Concat(_generics.Select(Where))} {{ {body} }}"));

    private void AddType(INamedTypeSymbol type)
    {
        var name = Name(type);
        Add(name, $"object M() => typeof({name});");
        foreach (var outer in type.AllInterfaces.Append(type.BaseType).Where(outer => outer is not null))
        {
            if (!type.IsStatic && IsPublic(outer!) && outer!.SpecialType == SpecialType.None)
            {
                Add(name, $"{Name(outer)} M({name} it) => it;");
            }
        }

        if (type.DelegateInvokeMethod is { } invoke)
        {
            Add(name, $"{name} M() => ({Declare(invoke.Parameters)}) => default({Name(invoke.ReturnType)})!;");
        }
        else if (type.TypeKind == TypeKind.Interface && type.GetMembers().All(IsPublic))
        {
            // No application can implement an interface with an internal member.
            var members = type.AllInterfaces.Prepend(type).SelectMany(one => one.GetMembers()).Select(Implement);
            Add(name, string.Concat(members), bases: $" : {name}");
        }
    }

    private static string Implement(ISymbol member) => member switch
    {
        IPropertySymbol property => $"public {Name(property.Type)} {property.Name} " +
            $"{{ get => throw null!; {(property.IsReadOnly ? "" : "set { } ")}}} ",
        IMethodSymbol { MethodKind: MethodKind.Ordinary } method =>
            $"public {Name(method.ReturnType)} {method.Name}{Listed(method.TypeParameters)}" +
            $"({Declare(method.Parameters)}){string.Concat(method.TypeParameters.Select(Where))} => throw null!; ",
        _ => "",
    };

    private void AddMember(INamedTypeSymbol type, ISymbol member)
    {
        var owner = Name(type);
        var name = $"{owner}.{member.Name}";
        var (self, target) = member.IsStatic ? ("", owner) : ($"{owner} it", "it");
        switch (member)
        {
            case IFieldSymbol field when type.TypeKind == TypeKind.Enum:
                Add(name, $"const int SameNumber = 1 / ((long){name} == {field.ConstantValue} ? 1 : 0);");
                break;
            case IFieldSymbol field:
                Add(name, $"{Name(field.Type)} M({self}) => {target}.{field.Name};");
                break;
            case IEventSymbol raised:
                Add(name, $"void M({self}, {Name(raised.Type)} handler) => it.{raised.Name} += handler;");
                break;
            case IPropertySymbol { IsIndexer: true } indexer:
                Add(name, $"{Name(indexer.Type)} M({self}, {Declare(indexer.Parameters)}) => " +
                    $"it[{Arguments(indexer.Parameters).First()}];");
                break;
            case IPropertySymbol property:
                Add(name, $"{Name(property.Type)} M({self}) => {target}.{property.Name};");
                AddSetter(type, property);
                break;
            case IMethodSymbol method when type.TypeKind != TypeKind.Delegate:
                AddMethod(owner, method);
                break;
        }
    }

    private void AddSetter(INamedTypeSymbol type, IPropertySymbol property)
    {
        if (property.SetMethod is not { } setter || !IsPublic(setter))
        {
            return;
        }

        var (owner, assignment) = (Name(type), $"{property.Name} = value");
        var made = TypesIn(type.ContainingNamespace).Prepend(type).FirstOrDefault(
            one => !one.IsAbstract && new[] { one, one.BaseType }.Contains(type, SymbolEqualityComparer.Default), type);
        var defaults = made.InstanceConstructors.Where(IsPublic).Take(1).SelectMany(first => first.Parameters)
            .Select(one => $"default({Name(one.Type)})!");
        var code = !setter.IsInitOnly ? $"it.{assignment}"
            : type.IsRecord || type.IsValueType ? $"_ = it with {{ {assignment} }}"
            : $"_ = new {Name(made)}({string.Join(", ", defaults)}) {Initializer(type, property)}";
        Add($"{owner}.{property.Name}", $"void M({owner} it, {Name(property.Type)} value) => {code};");
    }

    /// <summary>Sets the required properties, and one that gets the variable <c>value</c>.</summary>
    private static string Initializer(INamedTypeSymbol type, IPropertySymbol? set = null)
    {
        var assignments = type.GetMembers().OfType<IPropertySymbol>()
            .Where(property => property.IsRequired || property.Name == set?.Name)
            .Select(property => $"{property.Name} = {(property.Name == set?.Name ? "value" : "default!")}");
        return $"{{ {string.Join(", ", assignments)} }}";
    }

    private void AddMethod(string owner, IMethodSymbol method)
    {
        var (parameters, result) = (method.Parameters, Name(method.ReturnType));
        var name = $"{owner}.{method.Name}";
        switch (method.MethodKind)
        {
            case MethodKind.Constructor:
                foreach (var arguments in Arguments(parameters))
                {
                    var made = $"new {owner}({arguments}) {Initializer(method.ContainingType)}";
                    Add($"new {owner}", $"object M({Declare(parameters)}) => {made};");
                }

                break;
            case MethodKind.Conversion:
                Add(name, $"{result} M({Declare(parameters)}) => ({result})@{parameters[0].Name};");
                break;
            case MethodKind.UserDefinedOperator:
                var sign = SyntaxFacts.GetText(SyntaxFacts.GetOperatorKind(method.Name));
                Add(name, $"{result} M({Declare(parameters)}) => @{parameters[0].Name} {sign} @{parameters[1].Name};");
                break;
            case MethodKind.Ordinary when method.CanBeReferencedByName:
                AddCalls(name, method, method.IsStatic ? owner : "it", parameters);
                if (method.IsExtensionMethod)
                {
                    AddCalls(name, method, $"@{parameters[0].Name}", parameters.Skip(1));
                }

                break;
        }
    }

    /// <summary>Tasks are awaited: their results may convert, although the tasks themselves cannot.</summary>
    private void AddCalls(string name, IMethodSymbol method, string target, IEnumerable<IParameterSymbol> passed)
    {
        var self = method.IsStatic ? "" : $"{Name(method.ContainingType)} it";
        var declared = string.Join(", ", new[] { self, Declare(method.Parameters) }.Where(part => part != ""));
        var (async, await) = method.ReturnType.Name == nameof(Task) ? ("async ", "await ") : ("", "");
        var called = method.Name + Listed(method.TypeParameters);
        foreach (var arguments in Arguments(passed))
        {
            Add(name, $"{async}{Name(method.ReturnType)} M({declared}) => {await}{target}.{called}({arguments});");
        }
    }
}
