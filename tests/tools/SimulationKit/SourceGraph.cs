using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace CasPaxos.Simulation;

/// <summary>Finds the files that a type needs. It goes by names alone, so it may find too many.</summary>
internal static class SourceGraph
{
    /// <summary>A file that declares nothing counts as needed, because it has global usings or attributes.</summary>
    public static IEnumerable<SyntaxTree> ListUnneeded(IReadOnlyList<SyntaxTree> files, string type)
    {
        var declaring = files.SelectMany(NamesIn, static (file, name) => (file, name))
            .ToLookup(static one => one.name, static one => one.file);
        var unneeded = declaring.SelectMany(static some => some).ToHashSet();
        Visit(type);
        return unneeded;

        void Visit(string name)
        {
            foreach (var file in declaring[name].Concat(declaring[$"{name}Attribute"]).Where(unneeded.Remove))
            {
                file.GetRoot().DescendantTokens().Where(static token => token.IsKind(SyntaxKind.IdentifierToken))
                    .Select(static token => token.ValueText).Distinct().ToList().ForEach(Visit);
            }
        }
    }

    /// <summary>The outermost types, and the extension methods, whose callers do not name their class.</summary>
    private static IEnumerable<string> NamesIn(SyntaxTree file) => file.GetRoot().DescendantNodes()
        .Select(static node => node switch
        {
            BaseTypeDeclarationSyntax { Parent: not TypeDeclarationSyntax } type => type.Identifier.ValueText,
            DelegateDeclarationSyntax type => type.Identifier.ValueText,
            MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method
                when first.Modifiers.Any(SyntaxKind.ThisKeyword) => method.Identifier.ValueText,
            MethodDeclarationSyntax { Parent: TypeDeclarationSyntax { Keyword.Text: "extension" } } method =>
                method.Identifier.ValueText,
            _ => null,
        })
        .OfType<string>();
}
