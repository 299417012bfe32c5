namespace CasPaxos.Shop;

/// <summary>Makes samples from few values, so that many of them are equal, empty, shared or the default.</summary>
internal sealed class SampleMaker(Random random)
{
    private static readonly string[] Texts =
    [
        "", "Oslo", "oslo", "OSLO", "Århus", "århus", "Istanbul", "İzmir", "ılık", "Straße", " tab\t", "\u00A0",
        "50%", "a_b", "it's", "10", "9", "1.0", "1", "😀 smile",
    ];

    private static readonly decimal[] Amounts = [0, 1, 1.00m, 2.5m, 3.5m, 9.99m, 20, 99.5m, -0.5m, -20, 1234.56m];
    private static readonly double[] Weights = [0, 0.1, 0.5, 1.5, 2.5, -2.5, 100, 1e10];
    private static readonly int[] Counts = [0, 1, 2, 7, -1, -7, 10];
    private static readonly double[] Hours = [0, 0.5, 2, 10, 25, 240, -1, -30];

    private static readonly DateTime[] Times =
    [
        new(2024, 1, 31), new(2024, 2, 29, 23, 0, 0), new(2024, 3, 1, 1, 0, 0), new(2024, 3, 1, 1, 0, 0, 500),
        new(2025, 12, 31, 23, 59, 59, 999, 900), new(1999, 6, 15, 12, 30, 0),
    ];

    /// <summary>One in four has an offset, and further values that PostgreSQL cannot hold.</summary>
    public Sample Make(long id)
    {
        var isWild = random.Next(4) == 0;
        var home = MakeAddress();
        var line = new Line { Amount = Pick(Amounts), Origin = home };
        return new()
        {
            Id = id,
            Name = isWild && random.Next(4) == 0 ? "nul\0inside" : Pick(Texts),
            Note = Pick([null, Pick(Texts)]),
            Count = Pick(Counts),
            Rank = Pick<int?>([null, Pick(Counts)]),
            Flag = Pick([true, false]),
            Letter = Pick(['a', 'I', 'å', '7', isWild ? '\t' : ' ']),
            Weekday = (DayOfWeek)random.Next(7),
            Token = Pick([Guid.Empty, new($"{Pick(Counts):x8}-abcd-4000-8000-00000000000f")]),
            Price = Pick([.. Amounts, 0.0000001m, 12345678901234567.891m]),
            Tax = Pick<decimal?>([null, Pick(Amounts)]),
            Weight = Pick(Weights),
            Ratio = (float)Pick(Weights),
            Time = MakeTime(isWild),
            Due = Pick<DateTime?>([null, MakeTime(isWild)]),
            At = MakeInstant(isWild),
            Span = TimeSpan.FromHours(Pick(Hours)),
            Day = DateOnly.FromDateTime(Pick(Times)),
            Clock = TimeOnly.FromDateTime(Pick(Times)),
            Tags = MakeList(() => Pick(Texts)),
            Billing = home,
            Shipping = Pick([null, home, MakeAddress()]),
            Lines = MakeList(() => Pick([line, new() { Amount = Pick(Amounts), Origin = MakeAddress() }])),
            Details = new()
            {
                Price = Pick(Amounts),
                Ratio = (float)Pick(Weights),
                Time = MakeTime(isWild),
                At = MakeInstant(isWild),
                Span = TimeSpan.FromHours(Pick(Hours)),
                Clock = TimeOnly.FromDateTime(Pick(Times)),
                Stops = MakeList(() => Pick([home, MakeAddress()])),
            },
        };
    }

    private T Pick<T>(T[] values) => values[random.Next(values.Length)];

    private List<T> MakeList<T>(Func<T> make) => [.. Enumerable.Range(0, random.Next(4)).Select(_ => make())];

    private Address MakeAddress() => Pick([new Address(), new() { City = Pick(Texts), Floor = Pick(Counts) }]);

    private DateTime MakeTime(bool isWild) => isWild
        ? DateTime.SpecifyKind(Pick(Times).AddTicks(random.Next(2)), (DateTimeKind)random.Next(3))
        : DateTime.SpecifyKind(Pick(Times), DateTimeKind.Utc);

    private DateTimeOffset MakeInstant(bool isWild) => new DateTimeOffset(Pick(Times), TimeSpan.Zero)
        .ToOffset(TimeSpan.FromHours(isWild ? Pick([2, -8, 5.75]) : 0));
}
