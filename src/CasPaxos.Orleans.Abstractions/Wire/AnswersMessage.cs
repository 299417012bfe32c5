namespace CasPaxos.Orleans.Wire;

/// <summary>Answers to some or all requests of a batch.</summary>
/// <param name="Silo">A random number that identifies the process of the silo; not 0.</param>
/// <param name="Silos">How many silos are active. It tells the client whether to look for more gateways.</param>
/// <param name="Answers">The answers, in any order.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.Answers")]
internal sealed record AnswersMessage(
    [property: Id(0)] long Silo, [property: Id(1)] int Silos, [property: Id(2)] AnswerMessage[] Answers)
{
    /// <summary>A message takes no further answer once its values have this many bytes.</summary>
    public const int Bytes = 4 * 1024 * 1024;
}

/// <summary>The answer to one request: an outcome or an exception.</summary>
/// <param name="Index">The position of the request in its batch.</param>
/// <param name="Outcome">The outcome; null if the request has failed.</param>
/// <param name="IsPayloadAsSent">True if the outcome omits its payload, because the request has the same bytes.</param>
/// <param name="Failure">The exception of a request that has failed.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.RequestAnswer")]
internal readonly record struct AnswerMessage(
    [property: Id(0)] int Index,
    [property: Id(1)] OutcomeMessage? Outcome,
    [property: Id(2)] bool IsPayloadAsSent = false,
    [property: Id(3)] Exception? Failure = null)
{
    /// <summary>The size of its value.</summary>
    public int Bytes => Outcome?.CurrentPayload.Length ?? 0;

    public static AnswerMessage From(int index, RequestMessage request, OutcomeMessage outcome) =>
        request.Operation?.Bytes is { Length: > 0 } sent && sent.AsSpan().SequenceEqual(outcome.CurrentPayload.Span)
            ? new(index, outcome with { CurrentPayload = default }, IsPayloadAsSent: true)
            : new(index, outcome);

    /// <summary>Returns the whole outcome of a request that has not failed.</summary>
    public OutcomeMessage ToOutcome(RequestMessage request) =>
        IsPayloadAsSent ? Outcome! with { CurrentPayload = request.Operation!.Bytes } : Outcome!;
}
