using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using static System.FormattableString;

namespace CasPaxos.Docs.Tests.References;

/// <summary>Turns the summaries in the documentation files beside the assemblies into Markdown.</summary>
internal static partial class Documentation
{
    private static readonly ILookup<string, XElement> Summaries = Product.Assemblies
        .Select(assembly => Path.ChangeExtension(assembly.Location, ".xml"))
        .SelectMany(file => XDocument.Load(file, LoadOptions.PreserveWhitespace).Descendants("summary"))
        .ToLookup(summary => summary.Parent!.Attribute("name")?.Value ?? "");

    /// <summary>Returns the summary of a type, property or field; null if it has none.</summary>
    public static string? Of(MemberInfo member) => Find(member switch
    {
        Type type => $"T:{type.FullName}",
        _ => $"{(member is FieldInfo ? 'F' : 'P')}:{member.DeclaringType!.FullName}.{member.Name}",
    });

    private static string? Find(string id)
    {
        if (Summaries[id].FirstOrDefault() is not { } summary)
        {
            return null;
        }

        // A reader of the page cannot look up a default in the code, so its remarks follow in place. Their first
        // sentence only repeats the value.
        var defaults = summary.Descendants("see").Select(IdOf)
            .Where(other => other is ['F', ..] && other.EndsWith("Default", StringComparison.Ordinal));
        var text = Blanks().Replace(Text(summary, id), " ").Trim();
        return defaults.Aggregate(text, (whole, other) => whole.Contains($"; see `{PartsOf(other)[^1]}`")
            ? $"{whole.Replace($"; see `{PartsOf(other)[^1]}`", "")} {Find(other)!.Split(". ", 2)[^1]}"
            : whole);
    }

    private static string Text(XElement element, string owner) => string.Concat(element.Nodes().Select(node =>
        node switch
        {
            XText text => text.Value,
            XElement { Name.LocalName: "see" } reference => Name(IdOf(reference), owner),
            XElement { Name.LocalName: "c" } code => $"`{code.Value}`",
            XElement other => $" {Text(other, owner)} ",
            _ => "",
        }));

    /// <summary>Names a member: a number by its value, and a namesake of the described member with its class.</summary>
    private static string Name(string id, string owner)
    {
        var parts = PartsOf(id);
        var field = id is ['F', ':', ..]
            ? Product.Assemblies.Select(assembly => assembly.GetType(id[2..id.LastIndexOf('.')]))
                .FirstOrDefault(type => type is { IsEnum: false })?.GetField(parts[^1])
            : null;
        return field is { IsLiteral: true } && field.GetRawConstantValue() is int number ? Invariant($"{number:N0}")
            : id != owner && parts[^1] == PartsOf(owner)[^1] ? $"`{parts[^2]}.{parts[^1]}`"
            : $"`{parts[^1]}`";
    }

    private static string IdOf(XElement reference) =>
        (reference.Attribute("cref") ?? reference.Attribute("langword"))!.Value;

    private static string[] PartsOf(string id) => [.. id.Split('(')[0].Split('.').Select(part => part.Split('`')[0])];

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
