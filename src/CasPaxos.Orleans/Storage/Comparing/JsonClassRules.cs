using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Storage;
using Contract = Newtonsoft.Json.Serialization.JsonContract;

namespace CasPaxos.Orleans.Storage;

/// <summary>Finds the classes and members that Orleans' JSON serializer writes, but does not read again.</summary>
internal sealed partial class JsonClassRules(JsonSerializerSettings settings)
{
    /// <summary>A generic class can have itself as a member, with ever longer arguments.</summary>
    private const int TypesMax = 1000;

    private readonly IContractResolver _contracts = settings.ContractResolver ?? new DefaultContractResolver();

    /// <returns>Null for any other serializer than the silo's, whose settings are known.</returns>
    public static JsonClassRules? Of(IGrainStorageSerializer serializer, IServiceProvider services) =>
        serializer is JsonGrainStorageSerializer && serializer == services.GetService<IGrainStorageSerializer>()
            ? new(services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings)
            : null;

    /// <summary>True for a class that the application cannot change, such as the state of a stream's topic.</summary>
    public static bool IsOfOrleans(Type type) =>
        type.Assembly.GetName().Name?.StartsWith("Orleans.", StringComparison.Ordinal) == true;

    /// <summary>Names the types that a read refuses, among these and their members; null if there is none.</summary>
    public string? FindRefusal(IEnumerable<Type> roots)
    {
        var refused = ListContracts(roots).Where(IsRefused).Select(static one => one.UnderlyingType).ToList();

        // A list of a refused class is refused too, and needs no remedy of its own.
        var own = refused.FindAll(static type => !StateLayout.IsLibrary(type) && !type.IsGenericType);
        return refused is [] ? null
            : $"Orleans does not allow {string.Join(", ", (own is [] ? refused : own).Select(MemberLoss.NameOf))} " +
                "in JSON. Give each [GenerateSerializer], or allow it with AddAllowedType. What is stored can then " +
                "be read.";
    }

    /// <summary>Says what some values of a class would lose, each with its remedy.</summary>
    public List<string> FindProblems(Type root)
    {
        var contracts = ListContracts([root]).ToList();
        var problems = contracts.OfType<JsonObjectContract>()
            .Where(static one => !StateLayout.IsLibrary(one.UnderlyingType) && !IsOfOrleans(one.UnderlyingType))
            .SelectMany(FindLosses).ToList();
        problems.AddRange(contracts.OfType<JsonArrayContract>().Select(static one => one.UnderlyingType).Where(IsStack)
            .Select(static type => $"Each read reverses the order of a {MemberLoss.NameOf(type)}. Use a List."));
        return FindRefusal([root]) is { } refusal ? [refusal, .. problems] : problems;
    }

    /// <summary>A stack is written with its top first, and a read pushes the items in that order.</summary>
    private static bool IsStack(Type type) => StateLayout.IsLibrary(type)
        && type.Name is "Stack" or "Stack`1" or "ConcurrentStack`1" or "ImmutableStack`1" or "IImmutableStack`1";

    private static IEnumerable<JsonProperty> ListStored(JsonObjectContract contract) => contract.Properties.Where(
        static one => one is { Ignored: false, Readable: true, Converter: null, ItemConverter: null });

    private static IEnumerable<Type?> ListInner(Contract contract) => contract switch
    {
        JsonArrayContract array => [array.CollectionItemType],
        JsonDictionaryContract dictionary => [dictionary.DictionaryValueType],
        JsonObjectContract { UnderlyingType: var type } when StateLayout.IsLibrary(type) => type.GenericTypeArguments,
        JsonObjectContract { UnderlyingType: { IsAbstract: true } type } => type.Assembly.GetTypes()
            .Where(one => !one.IsAbstract && !one.ContainsGenericParameters && one.IsAssignableTo(type)),
        JsonObjectContract members => ListStored(members)
            .Where(static one => one.TypeNameHandling is null).Select(static one => one.PropertyType),
        _ => [],
    };

    /// <summary>The name of a generic type has these for its arguments, but the serializer writes none.</summary>
    [GeneratedRegex(@", (Version|Culture|PublicKeyToken)=[^,\]]*")]
    private static partial Regex AssemblyDetails();

    private static object? TryCreate(JsonObjectContract contract) =>
        contract is { OverrideCreator: null, CreatorParameters: [] } ? contract.DefaultCreator?.Invoke() : null;

    private List<Contract> ListContracts(IEnumerable<Type> roots)
    {
        var (found, seen) = (new List<Contract>(), new HashSet<Type>());
        var pending = new Queue<Type>(roots);
        while (seen.Count < TypesMax && pending.TryDequeue(out var next))
        {
            var type = Nullable.GetUnderlyingType(next) ?? next;
            if (seen.Add(type) && !settings.Converters.Any(one => one.CanConvert(type))
                && _contracts.ResolveContract(type) is { Converter: null } contract)
            {
                found.Add(contract);
                ListInner(contract).OfType<Type>().ToList().ForEach(pending.Enqueue);
            }
        }

        return found;
    }

    /// <summary>The serializer writes the name of each object and collection, and a read checks that name.</summary>
    private bool IsRefused(Contract contract)
    {
        var type = contract.UnderlyingType;
        var isNamed = contract is JsonArrayContract or JsonDictionaryContract
            || (contract is JsonObjectContract && !StateLayout.IsLibrary(type));
        if (!isNamed || type.IsAbstract || settings.TypeNameHandling != TypeNameHandling.All
            || settings.TypeNameAssemblyFormatHandling != TypeNameAssemblyFormatHandling.Simple)
        {
            return false;
        }

        try
        {
            var written = AssemblyDetails().Replace(type.FullName!, "");
            settings.SerializationBinder?.BindToType(type.Assembly.GetName().Name, written);
            return false;
        }
        catch (JsonSerializationException)
        {
            return true;
        }
    }

    private IEnumerable<string> FindLosses(JsonObjectContract contract)
    {
        var fresh = TryCreate(contract);
        foreach (var member in ListStored(contract))
        {
            var type = member.PropertyType!;
            var name = $"{MemberLoss.NameOf(contract.UnderlyingType)}.{member.UnderlyingName}";
            var hasSetter = member.DeclaringType!.GetProperties(GeneratedMembers.Declared)
                .Any(one => one.Name == member.UnderlyingName && one.SetMethod is not null);
            if (!member.Writable && hasSetter && (type.IsValueType || type == typeof(string))
                && contract.CreatorParameters.GetClosestMatchProperty(member.PropertyName!) is null)
            {
                yield return $"A read does not set {name}. Make its setter public, or mark it with [JsonProperty]. " +
                    "If it need not be stored, mark it with [JsonIgnore].";
            }
            else if (member.Writable && fresh is not null && member.DefaultValue is null
                && (type.IsPrimitive || type.IsEnum || type == typeof(decimal))
                && (member.DefaultValueHandling ?? settings.DefaultValueHandling) == DefaultValueHandling.Ignore
                && !Equals(member.ValueProvider!.GetValue(fresh), Activator.CreateInstance(type)))
            {
                yield return $"If {name} is 0 or false, it is left out, and a read gives its initial value instead. " +
                    "Mark it with [JsonProperty(DefaultValueHandling = DefaultValueHandling.Include)].";
            }
        }
    }
}
