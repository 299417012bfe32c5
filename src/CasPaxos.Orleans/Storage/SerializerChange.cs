using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Proves, state by state, that a new serializer keeps all that a former one has kept. A field that the former one has
/// not kept either, such as a cache, may be lost.
/// </summary>
/// <param name="former">The former serializer; null if it is not known.</param>
/// <param name="present">The new serializer.</param>
/// <param name="presumed">Stands in for an unknown former one, when a state has never been through it.</param>
internal sealed class SerializerChange(
    IGrainStorageSerializer? former, IGrainStorageSerializer present, IGrainStorageSerializer presumed)
{
    private const int WrappersMax = 3;

    /// <summary>True if the new serializer may misread what the former one has written.</summary>
    public bool IsOtherKind => former is not null && former.GetType() != DefaultJson.Unwrap(present).GetType();

    /// <summary>Returns the change from the serializer of a storage.</summary>
    /// <remarks>
    /// Storages do not offer their serializer, but those of Orleans have it in a field. Otherwise Orleans' convention
    /// of a serializer under the storage's name applies. The binary one is presumed, as it keeps every declared field.
    /// </remarks>
    public static SerializerChange From(
        IGrainStorage storage, string name, IGrainStorageSerializer present, IServiceProvider services) => new(
        SerializersIn(storage, WrappersMax).Distinct().ToList() is [var only]
            ? only
            : services.GetKeyedService<IGrainStorageSerializer>(name),
        present,
        new OrleansGrainStorageSerializer(services.GetRequiredService<Serializer>()));

    /// <summary>Says what the new serializer would lose of a grain's state in memory; null for nothing.</summary>
    public string? FindLoss<T>(T? state) => FindLoss(state, () => TryRoundTrip(former ?? presumed, state));

    /// <summary>Says what the new serializer would lose of a stored state; null for nothing.</summary>
    /// <param name="state">The state, as it was just read.</param>
    /// <param name="readAgain">Reads the same record again. What differs between two reads is not stored.</param>
    public async Task<string?> FindLossAsync<T>(T? state, Func<Task<T?>> readAgain)
    {
        if (FindLoss(state, static () => null) is null)
        {
            return null;
        }

        var again = former is null ? await readAgain() : TryRoundTrip(former, state);
        return FindLoss(state, () => again, isJustRead: true);
    }

    private string? FindLoss<T>(T? state, Func<object?> keptBefore, bool isJustRead = false)
    {
        if (state is null || ReferenceEquals(former, DefaultJson.Unwrap(present)))
        {
            return null;
        }

        try
        {
            var copy = present.Deserialize<T>(present.Serialize(state));
            var loss = StateGraph.FindDifference(state, copy);
            if (loss is null || keptBefore() is not { } kept)
            {
                return loss;
            }

            // The former serializer has called the state's getters, which may fill caches. The copy needs the same.
            TryRoundTrip(former ?? presumed, copy);
            var unstored = StateGraph.FindDifferences(state, kept);
            unstored.HasUninitialized = isJustRead;
            return StateGraph.FindDifference(kept, copy) is null
                ? null
                : StateGraph.FindDifference(state, copy, unstored);
        }
#pragma warning disable CA1031 // Serializers have no common exception.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return $"{typeof(T).Name} cannot be written and read again: {failure.Message}";
        }
    }

    private static object? TryRoundTrip<T>(IGrainStorageSerializer serializer, T? state)
    {
        try
        {
            return serializer.Deserialize<T>(serializer.Serialize(state));
        }
#pragma warning disable CA1031 // Then nothing shows that a field may be lost.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }

    private static IEnumerable<IGrainStorageSerializer> SerializersIn(IGrainStorage storage, int wrappers) =>
        storage.GetType().GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .SelectMany(field => field.GetValue(storage) switch
            {
                IGrainStorageSerializer serializer => [serializer],
                IStorageProviderSerializerOptions { GrainStorageSerializer: { } serializer } => [serializer],
                IGrainStorage inner when wrappers > 0 => SerializersIn(inner, wrappers - 1),
                _ => [],
            });
}
