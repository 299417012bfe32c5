using System.Collections.Immutable;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

internal enum Small : byte { High = 201 }

internal enum Stage { Open, Paid }

internal enum StageInserted { Open, Checked, Paid }

internal enum StageRenamed { Open, Settled, Sent }

[Flags]
internal enum Rights { Read = 1, Write = 2, All = 3 }

[Flags]
internal enum RightsAdded { Read = 1, Write = 2, Delete = 4, All = 7 }

[Flags]
internal enum RightsInserted { Read = 1, Delete = 2, Write = 4 }

internal readonly record struct Foreign(uint Count);

[RegisterConverter]
internal sealed class ForeignConverter : IConverter<Foreign, ForeignSurrogate>
{
    public Foreign ConvertFromSurrogate(in ForeignSurrogate surrogate) => new(surrogate.Count);

    public ForeignSurrogate ConvertToSurrogate(in Foreign value) => new(value.Count);
}

[GenerateSerializer]
internal record struct ForeignSurrogate(uint Count);

[GenerateSerializer]
internal sealed record Holder<T>(T Value);

[GenerateSerializer]
internal sealed record Two<TLeft, TRight>(TLeft Left, TRight Right);

[GenerateSerializer]
internal sealed record LeftOnly<T>(T Left);

[GenerateSerializer]
internal record Item(double Weight);

[GenerateSerializer]
internal sealed record Pallet(double Weight, uint Pieces) : Item(Weight);

[GenerateSerializer]
internal sealed record FlatPallet(double Weight, uint Pieces);

[GenerateSerializer]
internal abstract record Figure;

[GenerateSerializer]
internal sealed record Square(int Side) : Figure;

[GenerateSerializer]
internal sealed class Tags : List<uint>;

[GenerateSerializer]
[Id(4711)]
internal sealed record Numbered(uint Count);

[GenerateSerializer]
internal sealed record CommonValues(
    ImmutableList<Pallet> Pallets, IReadOnlyList<Figure> Figures, (Stage, Guid?) Pair, GrainId Grain, Uri Link);

[GenerateSerializer]
[Alias("trip-old")]
internal sealed record Trip(int From, int To);

[GenerateSerializer]
[Alias("trip-new")]
internal sealed record TripSwapped(int To, int From);

[GenerateSerializer]
internal sealed record TripRenamed(int Start, int End);

[GenerateSerializer]
internal sealed record TripInserted(int From, int Step, int To);

[GenerateSerializer]
internal sealed record TripShortened(int To);

[GenerateSerializer]
internal sealed record TripRetyped(int From, int LegacyTo, long To);

[GenerateSerializer]
[RemovedMembers("To")]
internal sealed record TripRemoved(int From);

[GenerateSerializer]
[RemovedMembers("To")]
internal sealed record TripReused(int From, int Step);

[GenerateSerializer]
internal record struct TripStruct(int From, int To);

[GenerateSerializer]
internal sealed record TripWithIds([property: Id(0)] int From, [property: Id(1)] int To);

[GenerateSerializer]
internal sealed class TripClass
{
    [Id(0)]
    public int From { get; set; }

    [Id(1)]
    public int To { get; set; }
}

[GenerateSerializer]
internal sealed class TripClassSwapped
{
    [Id(0)]
    public int To { get; set; }

    [Id(1)]
    public int From { get; set; }
}

[GenerateSerializer]
[Alias("fare-old")]
internal sealed record Fare(double Price, string Name, string SameName);

[GenerateSerializer]
[Alias("fare-new")]
internal sealed record ExactFare(decimal Price, string Name, string SameName);

[GenerateSerializer]
[Alias("gone-old")]
internal sealed record Gone(int Count);

[GenerateSerializer]
internal sealed record PalletPushedDown(double Weight, uint Pieces) : Figure;
