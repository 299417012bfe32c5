using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Storage;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Lets System.Text.Json read the publishers in the subscriptions of a stream. It writes them, but cannot call their
/// constructor, whose parameters are not named like the fields. What is written stays the same.
/// </summary>
internal sealed class SubscriptionJson : IPostConfigureOptions<SystemTextJsonGrainStorageSerializerOptions>
{
    private static JsonSerializerOptions Strict => field ??= new(JsonSerializerDefaults.Strict)
    {
        IncludeFields = true,
        PropertyNameCaseInsensitive = true,
        RespectRequiredConstructorParameters = false,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(SkipConstructor),
    };

    public static void AddTo(IServiceCollection services) => services.TryAddEnumerable(ServiceDescriptor
        .Singleton<IPostConfigureOptions<SystemTextJsonGrainStorageSerializerOptions>, SubscriptionJson>());

    /// <summary>Reads any state. It covers the serializers whose options are not among the silo's services.</summary>
    public static T? Deserialize<T>(IGrainStorageSerializer serializer, ReadOnlyMemory<byte> payload)
    {
        try
        {
            return serializer.Deserialize<T>(payload);
        }
        catch (InvalidOperationException failure) when (typeof(T).FullName == Subscriptions.StateType
            && failure.Message.Contains(Subscriptions.PublisherType, StringComparison.Ordinal))
        {
            return JsonSerializer.Deserialize<T>(payload.Span, Strict);
        }
    }

    public void PostConfigure(string? name, SystemTextJsonGrainStorageSerializerOptions options)
    {
        var json = options.JsonSerializerOptions;
        if (json.TypeInfoResolver is not null || JsonSerializer.IsReflectionEnabledByDefault)
        {
            json.TypeInfoResolver =
                (json.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(SkipConstructor);
        }
    }

    /// <summary>A publisher without its members stays unreadable. It would miss the stream's new subscribers.</summary>
    private static void SkipConstructor(JsonTypeInfo contract)
    {
        if (contract.Type.FullName == Subscriptions.PublisherType && contract.Properties.Count > 0)
        {
            contract.CreateObject = () => RuntimeHelpers.GetUninitializedObject(contract.Type);
            foreach (var member in contract.Properties)
            {
                member.IsRequired = member.PropertyType == typeof(GrainId);
            }
        }
    }
}
