using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Finds streams whose key does not fit an implicit subscriber, such as a word for a grain with a GUID. A pulling agent
/// would retry such a stream forever, and read nothing more from its queue.
/// </summary>
internal sealed class ImplicitSubscribers(
    GrainBindingsResolver resolver, IEnumerable<IStreamNamespacePredicateProvider> patterns, IServiceProvider services)
{
    private const int NamespacesMax = 10_000;

    private readonly ConcurrentDictionary<(MajorMinorVersion, string), Subscriber[]> _known = [];

    /// <summary>Says why the events of a stream cannot be delivered; null if they can.</summary>
    public string? FindProblem(StreamId stream)
    {
        foreach (var (grain, mapper) in Find(stream.GetNamespace()))
        {
            try
            {
                mapper.GetGrainKeyId(grain, stream);
            }
            catch (Exception)
            {
                return $"The key of stream '{stream}' is no key of the grain type '{grain.GrainType}', which " +
                    "subscribes to its namespace implicitly. Use that grain's kind of key, or another namespace.";
            }
        }

        return null;
    }

    private Subscriber[] Find(string? space)
    {
        if (string.IsNullOrWhiteSpace(space))
        {
            return [];
        }

        var (version, grains) = resolver.GetAllBindings();
        if (_known.TryGetValue((version, space), out var found))
        {
            return found;
        }

        if (_known.Count >= NamespacesMax)
        {
            _known.Clear();
        }

        return _known[(version, space)] =
        [
            .. from grain in grains.Values
               from binding in grain.Bindings
               where binding.GetValueOrDefault(WellKnownGrainTypeProperties.BindingTypeKey)
                   == WellKnownGrainTypeProperties.StreamBindingTypeValue
               where Matches(binding.GetValueOrDefault(WellKnownGrainTypeProperties.StreamBindingPatternKey), space)
               let name = binding.GetValueOrDefault(WellKnownGrainTypeProperties.StreamIdMapperKey)
               select new Subscriber(
                   grain,
                   services.GetKeyedService<IStreamIdMapper>(
                       string.IsNullOrWhiteSpace(name) ? DefaultStreamIdMapper.Name : name)!),
        ];
    }

    private bool Matches(string? pattern, string space) => pattern is not null
        && patterns.Any(provider => provider.TryGetPredicate(pattern, out var predicate) && predicate.IsMatch(space));

    private sealed record Subscriber(GrainBindings Grain, IStreamIdMapper Mapper);
}
