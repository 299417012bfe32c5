namespace CasPaxos.Shop;

/// <summary>A state with members of all ordinary kinds. It is also its own row.</summary>
[GenerateSerializer(GenerateFieldIds = GenerateFieldIds.PublicProperties)]
public sealed record Sample
{
    public long Id { get; set; }

    public string Name { get; set; } = "";

    public string? Note { get; set; }

    public int Count { get; set; }

    public int? Rank { get; set; }

    public bool Flag { get; set; }

    public char Letter { get; set; }

    public DayOfWeek Weekday { get; set; }

    public Guid Token { get; set; }

    public decimal Price { get; set; }

    public decimal? Tax { get; set; }

    public double Weight { get; set; }

    public float Ratio { get; set; }

    public DateTime Time { get; set; }

    public DateTime? Due { get; set; }

    public DateTimeOffset At { get; set; }

    public TimeSpan Span { get; set; }

    public DateOnly Day { get; set; }

    public TimeOnly Clock { get; set; }

    public List<string> Tags { get; set; } = [];

    public Address Billing { get; set; } = new();

    public Address? Shipping { get; set; }

    public List<Line> Lines { get; set; } = [];

    public Details Details { get; set; } = new();
}

[GenerateSerializer(GenerateFieldIds = GenerateFieldIds.PublicProperties)]
public sealed record Address
{
    public string City { get; set; } = "";

    public int Floor { get; set; }
}

[GenerateSerializer(GenerateFieldIds = GenerateFieldIds.PublicProperties)]
public sealed record Line
{
    public decimal Amount { get; set; }

    public Address Origin { get; set; } = new();
}

/// <summary>It is stored as JSON, where values have other forms than in columns.</summary>
[GenerateSerializer(GenerateFieldIds = GenerateFieldIds.PublicProperties)]
public sealed record Details
{
    public decimal Price { get; set; }

    public float Ratio { get; set; }

    public DateTime Time { get; set; }

    public DateTimeOffset At { get; set; }

    public TimeSpan Span { get; set; }

    public TimeOnly Clock { get; set; }

    public List<Address> Stops { get; set; } = [];
}

public interface ISampleGrain : IGrainWithIntegerKey
{
    Task SetAsync(Sample value);

    Task<Sample?> GetAsync();
}

public sealed class SampleGrain([PersistentState("sample")] IPersistentState<Sample> sample) : Grain, ISampleGrain
{
    public Task SetAsync(Sample value)
    {
        sample.State = value;
        return sample.WriteStateAsync();
    }

    public Task<Sample?> GetAsync() => Task.FromResult(sample.RecordExists ? sample.State : null);
}
