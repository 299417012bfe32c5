namespace Bank.Messaging;

/// <summary>Gives each letter its effect once, however often it arrives. The grain must not be reentrant.</summary>
/// <param name="guard">Writes the grain's state.</param>
/// <param name="letters">Returns the inbox's part of that state.</param>
/// <param name="idsMax">How many letters it remembers.</param>
public sealed class Inbox(StateGuard guard, Func<SeenLetters> letters, int idsMax = SeenLetters.IdsMax)
{
    /// <summary>Stores the effect and the letter's id in one write, and then answers.</summary>
    public Task<Receipt> OnceAsync<T>(Letter<T> letter, Action effect) => OnceIfAsync(letter, () => true, effect);

    /// <summary>Can also refuse the letter. A refusal is stored too, so that no late copy is applied.</summary>
    public async Task<Receipt> OnceIfAsync<T>(Letter<T> letter, Func<bool> accepts, Action effect)
    {
        guard.ThrowIfFailed();
        if (letters().Find(letter.Id, letter.Time) is { } known)
        {
            return known;
        }

        var receipt = accepts() ? Receipt.Applied : Receipt.Refused;
        await guard.WriteAsync(() =>
        {
            if (receipt == Receipt.Applied)
            {
                effect();
            }

            letters().Add(new(letter.Id, letter.Time, receipt), idsMax);
        });
        return receipt;
    }
}

/// <summary>A letter that a receiver has answered.</summary>
[GenerateSerializer]
public sealed record SeenLetter(
    [property: Id(0)] Guid Id, [property: Id(1)] DateTimeOffset Time, [property: Id(2)] Receipt Receipt);

/// <summary>The part of a receiver's state that recognises repeated letters.</summary>
[GenerateSerializer]
public sealed class SeenLetters
{
    /// <summary>How many letters a receiver remembers by default.</summary>
    public const int IdsMax = 1000;

    /// <summary>The latest letters.</summary>
    [Id(0)]
    public List<SeenLetter> Seen { get; set; } = [];

    /// <summary>No forgotten letter is newer than this; null if none was forgotten.</summary>
    [Id(1)]
    public DateTimeOffset? Floor { get; set; }

    /// <summary>Returns the answer to a letter; null if the letter is certainly new.</summary>
    public Receipt? Find(Guid id, DateTimeOffset time) =>
        Seen.Find(seen => seen.Id == id)?.Receipt ?? (time <= Floor ? Receipt.TooOld : null);

    /// <summary>Remembers a letter, and forgets the oldest ones.</summary>
    public void Add(SeenLetter letter, int idsMax = IdsMax)
    {
        Seen.Add(letter);
        while (Seen.Count > idsMax)
        {
            // It is never below the floor, because such letters are not added.
            var oldest = Seen.MinBy(seen => seen.Time)!;
            Seen.Remove(oldest);
            Floor = oldest.Time;
        }
    }
}
