using CasPaxos.Coordination.Watches;

namespace CasPaxos.Orleans.Wire;

/// <summary>
/// Asks a silo for newer states. The silo keeps nothing between two requests, so any silo can answer.
/// </summary>
/// <param name="Target">A key, or a prefix.</param>
/// <param name="IsPrefix">True for a prefix.</param>
/// <param name="After">The last position of the key, or the cursor of the prefix; null in a first request.</param>
/// <param name="Wait">How long the silo may wait for a change.</param>
/// <param name="Entry">An entry of a lock. While it waits in the queue, changes do not end the wait.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.WatchRequest")]
internal sealed record WatchRequest(
    [property: Id(0)] string Target,
    [property: Id(1)] bool IsPrefix,
    [property: Id(2)] ETagMessage? After,
    [property: Id(3)] TimeSpan Wait,
    [property: Id(4)] Guid? Entry = null)
{
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);
}

/// <summary>The answer to a <see cref="WatchRequest"/>.</summary>
/// <param name="States">The newer states; none if the wait has ended without a change.</param>
/// <param name="Next">The <see cref="WatchRequest.After"/> of the next request.</param>
/// <param name="IsGap">True if changes of a prefix may be missing.</param>
/// <param name="Limit">Names the limit for which the silo refuses the watch; null if it serves it.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.WatchAnswer")]
internal sealed record WatchAnswer(
    [property: Id(0)] StateMessage[] States,
    [property: Id(1)] ETagMessage? Next,
    [property: Id(2)] bool IsGap = false,
    [property: Id(3)] string? Limit = null);

/// <summary>A <see cref="ChosenState"/> on the wire.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.ChosenState")]
internal readonly record struct StateMessage(
    [property: Id(0)] string Key,
    [property: Id(1)] ETagMessage Record,
    [property: Id(2)] bool Exists,
    [property: Id(3)] ReadOnlyMemory<byte> Value)
{
    public static StateMessage From(ChosenState one) =>
        new(one.Key.Text, ETagMessage.From(one.Record), one.State.Exists, one.State.Payload);

    public ChosenState ToState() =>
        new(new RegisterKey(Key), Exists ? new Snapshot(Record.ToETag(), Value) : default, Record.ToPosition());
}
