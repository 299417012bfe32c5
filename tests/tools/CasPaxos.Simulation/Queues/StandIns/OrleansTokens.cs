using Orleans.Streams;

namespace Orleans.Providers.Streams.Common;

internal class EventSequenceTokenV2(long number, int place) : StreamSequenceToken(number, place);

/// <summary>The kind of token that applications see.</summary>
internal sealed class EventSequenceToken(long number, int place) : StreamSequenceToken(number, place);
