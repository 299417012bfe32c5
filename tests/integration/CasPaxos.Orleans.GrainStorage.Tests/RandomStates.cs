using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A part of a random state.</summary>
[GenerateSerializer]
public class Part
{
    [Id(0)]
    private int _hidden;

    [Id(1)]
    public double Real { get; set; }

    [Id(2)]
    public decimal Money { get; set; }

    [Id(3)]
    public DateTime When { get; set; }

    [Id(4)]
    public DateTimeOffset Where { get; set; }

    [Id(5)]
    public List<long> Numbers { get; set; } = [];

    [Id(6)]
    public ConcurrentDictionary<string, DayOfWeek> Days { get; set; } = [];

    [Id(7)]
    public ImmutableArray<string> Tags { get; set; } = [];

    [Id(8)]
    public Dictionary<int, Part> Children { get; set; } = [];

    [Id(9)]
    public Part? Link { get; set; }

    public void Hide(int value) => _hidden = value;

    public int Reveal() => _hidden;
}

/// <summary>A part that only polymorphism keeps whole.</summary>
[GenerateSerializer]
public sealed class SpecialPart : Part
{
    [Id(0)]
    public (Guid Id, byte[] Bytes) Extra { get; set; }
}

/// <summary>Makes the state of a seed. One of its values can be changed a little.</summary>
/// <param name="seed">Decides everything.</param>
/// <param name="changed">The number of the value that differs; -1 for none.</param>
internal sealed class RandomStates(int seed, int changed = -1)
{
    private readonly Random _random = new(seed);
    private readonly List<Part> _parts = [];

    /// <summary>The field of each value that was made.</summary>
    public List<string> Fields { get; } = [];

    public bool HasHidden => _parts.Exists(static part => part.Reveal() != 0);

    public Part Make(int depth = 2)
    {
        var bytes = new byte[16];
        _random.NextBytes(bytes);
        var part = _random.Next(3) > 0 ? new Part() : new SpecialPart
        {
            Extra = (new Guid(bytes), Either("SpecialPart.Extra", bytes, [.. bytes, 0])),
        };
        _parts.Add(part);
        Fill(part);
        if (_random.Next(2) == 0)
        {
            part.Link = Either("Part.Link", _parts[_random.Next(_parts.Count)], null); // A cycle, or a shared part.
        }

        for (var left = depth == 0 ? 0 : _random.Next(3); left > 0; left--)
        {
            part.Children[Either("Part.Children", left, -left)] = Make(depth - 1);
        }

        return part;
    }

    private void Fill(Part part)
    {
        var (hidden, real) = (_random.Next(4) == 0 ? _random.Next(1, 9) : 0, _random.NextDouble() * 1e9);
        var money = _random.NextInt64() / 1000m;
        var time = new DateTime(2000, 1, 1, 0, 0, 0, DateTimeKind.Utc).AddTicks(_random.NextInt64(1L << 53));
        var place = new DateTimeOffset(time).ToOffset(TimeSpan.FromHours(_random.Next(-9, 9)));
        part.Hide(Either("Part._hidden", hidden, hidden + 1));
        part.Real = Either("Part.Real", real, Math.BitIncrement(real));
        part.Money = Either("Part.Money", money, money + 0.0001m);
        part.When = Either("Part.When", time, _random.Next(2) == 0 ? time.AddTicks(1) : new DateTime(time.Ticks));
        part.Where = Either("Part.Where", place, place.ToOffset(TimeSpan.FromHours(12)));
        for (var left = _random.Next(4); left > 0; left--)
        {
            var number = _random.NextInt64();
            part.Numbers.Add(Either("Part.Numbers", number, number ^ 1));
            part.Tags = part.Tags.Add(Either("Part.Tags", $"t{left}", $"T{left}"));
        }

        for (var left = _random.Next(2) * _random.Next(60); left > 0; left--)
        {
            part.Days[$"d{left}"] = left > 2 ? DayOfWeek.Sunday : Either("Part.Days", DayOfWeek.Monday, default);
        }
    }

    private T Either<T>(string field, T usual, T other)
    {
        Fields.Add(field);
        return Fields.Count - 1 == changed ? other : usual;
    }
}

/// <summary>The serializers between which states move.</summary>
internal static class Serializers
{
    public static IGrainStorageSerializer Binary => Storages.Serializer;

    /// <summary>Returns a new instance of Orleans' default.</summary>
    public static IGrainStorageSerializer Json() =>
        new JsonGrainStorageSerializer(new(Options.Create(
            new OrleansJsonSerializerOptions())));
}
