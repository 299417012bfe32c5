using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using CasPaxos.Docs.Tests.References;

namespace CasPaxos.Docs.Tests;

/// <summary>The public API is what the manual shows, because a release must keep all of it working.</summary>
public sealed partial class PublicApiTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
        | BindingFlags.Static | BindingFlags.DeclaredOnly;

    private const string ForContributors = "docs/internals/";

    /// <summary>The upgrade notes also name what is gone.</summary>
    private static readonly string[] AboutThePast = ["docs/older-releases.md", "docs/reference/upgrade.md"];

    private static readonly HashSet<string> Shown =
    [
        .. from page in Manual.Today.Texts
           where !page.Key.StartsWith(ForContributors, StringComparison.Ordinal)
           where !AboutThePast.Contains(page.Key)
           from code in Code().Matches(page.Value)
           from word in Word().Matches(code.Value)
           select word.Value,
    ];

    [Fact]
    public void Each_public_type_is_in_the_manual_or_in_the_signature_of_one_that_is()
    {
        var all = Product.Packages.SelectMany(name => Assembly.Load(name).GetExportedTypes())
            .Where(type => !type.FullName!.StartsWith("OrleansCodeGen.", StringComparison.Ordinal)).ToHashSet();

        var needed = all.Where(type => !type.IsNested && IsShown(type)).ToHashSet();
        for (var pending = new Queue<Type>(needed); pending.TryDequeue(out var type);)
        {
            foreach (var used in UsedBy(type).SelectMany(PartsOf).Where(one => all.Contains(one) && needed.Add(one)))
            {
                pending.Enqueue(used);
            }
        }

        Assert.Equal([], all.Except(needed).Select(type => type.FullName).Order(StringComparer.Ordinal));
    }

    /// <summary>Programs write attributes without their suffix, and extension methods without their class.</summary>
    private static bool IsShown(Type type) => Shown.Contains(Suffix().Replace(type.Name, ""))
        || type.GetMethods().Any(method => method.IsDefined(typeof(ExtensionAttribute)) && Shown.Contains(method.Name));

    private static IEnumerable<Type> UsedBy(Type type) =>
    [
        type.BaseType ?? typeof(object),
        .. type.GetInterfaces(),
        .. type.GetNestedTypes(),
        .. type.GetFields().Select(field => field.FieldType),
        .. type.GetMethods(Declared).Where(IsVisible).Select(method => method.ReturnType),
        .. type.GetMembers(Declared).OfType<MethodBase>().Where(IsVisible)
            .SelectMany(method => method.GetParameters()).Select(parameter => parameter.ParameterType),
    ];

    private static bool IsVisible(MethodBase method) => method.IsPublic || method.IsFamily;

    private static IEnumerable<Type> PartsOf(Type type) =>
        type.HasElementType ? PartsOf(type.GetElementType()!)
        : type.IsConstructedGenericType
            ? type.GenericTypeArguments.SelectMany(PartsOf).Append(type.GetGenericTypeDefinition())
        : [type];

    [GeneratedRegex(@"```.*?```|`[^`\n]+`", RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex(@"\w+")]
    private static partial Regex Word();

    [GeneratedRegex(@"(Attribute|`\d)$")]
    private static partial Regex Suffix();
}
