namespace Bank.Messaging;

/// <summary>A message that is repeated until its receiver answers.</summary>
/// <param name="Id">Random, because a counter would repeat after an undo.</param>
/// <param name="Time">When it was made, by the sender's clock.</param>
/// <param name="Body">What it says. It must not change, because the sender's state contains it.</param>
[GenerateSerializer]
public sealed record Letter<T>(
    [property: Id(0)] Guid Id, [property: Id(1)] DateTimeOffset Time, [property: Id(2)] T Body);

/// <summary>The receiver's answer to a letter.</summary>
public enum Receipt
{
    /// <summary>The letter has had its effect, once.</summary>
    Applied = 1,

    /// <summary>The letter has had no effect, and never will.</summary>
    Refused = 2,

    /// <summary>The receiver cannot tell whether it has applied the letter earlier. A person must find out.</summary>
    TooOld = 3,
}

/// <summary>A letter that the outbox no longer delivers, and why.</summary>
[GenerateSerializer]
public sealed record DeadLetter<T>([property: Id(0)] Letter<T> Letter, [property: Id(1)] Receipt Receipt);

/// <summary>The part of a sender's state that belongs to its <see cref="Outbox{T}"/>.</summary>
[GenerateSerializer]
public sealed class SentLetters<T>
{
    /// <summary>The letters without a stored answer.</summary>
    [Id(0)]
    public List<Letter<T>> Waiting { get; set; } = [];

    /// <summary>The letters with another answer than <see cref="Receipt.Applied"/>, until you remove them.</summary>
    [Id(1)]
    public List<DeadLetter<T>> Dead { get; set; } = [];
}
