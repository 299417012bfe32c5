using System.Collections;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>The streams that a pulling agent has registered. Orleans has no public way to make it forget one.</summary>
internal sealed class AgentStreams
{
    private const string AgentType = OrleansInternals.Agent.TypeName;

    private readonly FieldInfo _streams;
    private readonly MethodInfo _dropCursors;

    /// <exception cref="OrleansConfigurationException">The loaded Orleans keeps them in another way.</exception>
    public AgentStreams()
    {
        var streams = typeof(IBatchContainer).Assembly.GetType(AgentType)
            ?.GetField(OrleansInternals.Agent.StreamsField, BindingFlags.NonPublic | BindingFlags.Instance);
        (_streams, _dropCursors) = streams?.FieldType.GenericTypeArguments is [var key, var consumers]
            && key == typeof(QualifiedStreamId) && streams.FieldType.IsAssignableTo(typeof(IDictionary))
            && consumers.GetMethod(OrleansInternals.Agent.DropCursorsMethod, [typeof(ILogger)]) is { } drop
            ? (streams, drop)
            : throw new OrleansConfigurationException(
                $"CasPaxos.Orleans.Streams cannot run on this Orleans, because {AgentType} has changed. Use the " +
                "version of Orleans that this package depends on, or a newer CasPaxos.Orleans.Streams.");
    }

    /// <summary>Call it on the agent's scheduler.</summary>
    public bool Contains(IGrainContext agent, QualifiedStreamId stream) => StreamsOf(agent).Contains(stream);

    /// <summary>Does what the agent does with inactive streams. Call it on the agent's scheduler.</summary>
    public void Forget(IGrainContext agent, Predicate<StreamId> matches)
    {
        var streams = StreamsOf(agent);
        foreach (var stream in streams.Keys.Cast<QualifiedStreamId>().Where(one => matches(one.StreamId)).ToList())
        {
            _dropCursors.Invoke(streams[stream], [NullLogger.Instance]);
            streams.Remove(stream);
        }
    }

    private IDictionary StreamsOf(IGrainContext agent) => (IDictionary)_streams.GetValue(agent)!;
}
