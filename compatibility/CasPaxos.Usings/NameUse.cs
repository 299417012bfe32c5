using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace CasPaxos.Usings;

/// <summary>One place where an application writes a simple name.</summary>
internal sealed class NameUse(SemanticModel model, IdentifierNameSyntax name)
{
    /// <summary>The name.</summary>
    public string Text => name.Identifier.ValueText;

    /// <summary>The place.</summary>
    public Location Location => name.GetLocation();

    /// <summary>True if an alias could change what this name means. It cannot for a member of something else.</summary>
    public static bool IsSimple(IdentifierNameSyntax name) => name.Parent switch
    {
        QualifiedNameSyntax qualified => qualified.Left == name,
        MemberAccessExpressionSyntax access => access.Expression == name,
        AssignmentExpressionSyntax assignment => assignment.Left != name,
        NameEqualsSyntax equals => equals.Parent is UsingDirectiveSyntax,
        AliasQualifiedNameSyntax or MemberBindingExpressionSyntax or BaseExpressionColonSyntax => false,
        InvocationExpressionSyntax or BaseNamespaceDeclarationSyntax => false,
        _ => true,
    };

    /// <summary>The type that release b524865 has found here, if the compiler now finds none or two.</summary>
    public INamedTypeSymbol? FindMeant()
    {
        var visible = Visible(Text);
        if (visible.Length == 1 || name.Parent is NameEqualsSyntax)
        {
            return null;
        }

        var found = model.GetSymbolInfo(name);
        if (found.Symbol is not null)
        {
            return null; // A variable or a member.
        }

        if (visible.Length > 1)
        {
            // A type that the packages have added since collides with one of the application or of another library.
            var others = visible.Where(type => !IsOurs(type)).ToList();
            return others.Count == 1 && visible.All(type => !IsOurs(type) || IsInFormerNamespace(type))
                ? others[0] as INamedTypeSymbol
                : null;
        }

        return FormerNames.Moved.TryGetValue(Text, out var moved)
            && Visible(FormerNames.Landmarks[moved.Namespace]).Any(IsOurs)
                ? model.Compilation.GetTypeByMetadataName(moved.Type)
                : null;
    }

    /// <summary>True if a global alias for a type would change what the name means here, or be an error.</summary>
    public bool WouldBeChangedBy(INamedTypeSymbol aliased)
    {
        if (name.Parent is NameEqualsSyntax { Parent: UsingDirectiveSyntax directive })
        {
            return directive.Parent is CompilationUnitSyntax; // The same alias twice.
        }

        return Visible(Text) is { Length: 1 } visible
            && visible[0] is INamedTypeSymbol type
            && !SymbolEqualityComparer.Default.Equals(type, aliased)
            && SymbolEqualityComparer.Default.Equals(model.GetSymbolInfo(name).Symbol, type)
            && !IsNearerThanImports(type);
    }

    /// <summary>True for a type of the packages.</summary>
    public bool IsOurs(ISymbol type) =>
        type is INamedTypeSymbol { ContainingAssembly: { } assembly }
        && !SymbolEqualityComparer.Default.Equals(assembly, model.Compilation.Assembly)
        && $"{assembly.Name}.".StartsWith("CasPaxos.", StringComparison.Ordinal);

    private static bool IsInFormerNamespace(ISymbol type) =>
        FormerNames.Landmarks.ContainsKey(type.ContainingNamespace.ToDisplayString());

    private ISymbol[] Visible(string text) =>
    [
        .. model.LookupNamespacesAndTypes(name.SpanStart, name: text)
            .Where(symbol => symbol is not INamedTypeSymbol { Arity: > 0 }),
    ];

    /// <summary>Nested types and those of an enclosing namespace hide a global alias.</summary>
    private bool IsNearerThanImports(INamedTypeSymbol type)
    {
        var here = string.Join(
            ".", name.Ancestors().OfType<BaseNamespaceDeclarationSyntax>().Reverse().Select(space => space.Name));
        return (type.ContainingType is not null && !ImportsStatically(type.ContainingType))
            || $"{here}.".StartsWith($"{type.ContainingNamespace.ToDisplayString()}.", StringComparison.Ordinal);
    }

    private bool ImportsStatically(INamedTypeSymbol type) => model.GetImportScopes(name.SpanStart)
        .SelectMany(scope => scope.Imports)
        .Any(import => SymbolEqualityComparer.Default.Equals(import.NamespaceOrType, type));
}
