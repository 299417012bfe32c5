namespace Application;

// Changes of a state's class. Each runs as a grain state, and as the state of a journal.

[GenerateSerializer]
public sealed class AddMember : Subject
{
#if NEW
    [Id(0)] public int Points { get; set; }
    protected override void CountWrite() => Points++;
    protected override int? NewWrites() => Points;
#endif
}

[GenerateSerializer]
public sealed class AddNestedMember : Subject
{
    [Id(0)] public List<Line> Lines { get; set; } = [];
    protected override void Fill() => Lines.Add(new(7));
    protected override bool IsFilled() => Lines is [{ Price: 7 }];
#if NEW
    [GenerateSerializer] public sealed record Line(int Price, int Points = 0);
    protected override void CountWrite() => Lines[0] = Lines[0] with { Points = Lines[0].Points + 1 };
    protected override int? NewWrites() => Lines[0].Points;
#else
    [GenerateSerializer] public sealed record Line(int Price);
#endif
}

[GenerateSerializer]
public sealed class RemoveMember : Subject
{
#if !FAULTY
    [Id(0)] public string? Note { get; set; }
    protected override void Fill() => Note = "kept";
    protected override bool IsFilled() => Note == "kept";
#endif
}

[GenerateSerializer]
public sealed class RemoveNestedMember : Subject
{
    [Id(0)] public Dictionary<string, Line> Lines { get; set; } = [];
#if FAULTY
    [GenerateSerializer] public sealed record Line(int Price);
#else
    [GenerateSerializer] public sealed record Line(int Price, string Note);
    protected override void Fill() => Lines["a"] = new(7, "kept");
    protected override bool IsFilled() => Lines["a"] == new Line(7, "kept");
#endif
}

#if NEW
[RemovedMembers("Note")]
#endif
[GenerateSerializer]
public sealed class RetireMember : Subject
{
#if !NEW
    [Id(0)] public string? Note { get; set; }
    protected override void Fill() => Note = "kept";
#endif
}

[GenerateSerializer]
public sealed class RenameMember : Subject
{
#if FAULTY
    [Id(0)] public string? Title { get; set; }
    protected override bool IsFilled() => Title == "kept";
#else
    [Id(0)] public string? Note { get; set; }
    protected override void Fill() => Note = "kept";
    protected override bool IsFilled() => Note == "kept";
#endif
}

[GenerateSerializer]
public sealed class RenameKeepingName : Subject
{
#if NEW
    [Id(0), Newtonsoft.Json.JsonProperty("Note")] public string? Title { get; set; }
    protected override bool IsFilled() => Title == "kept";
#else
    [Id(0)] public string? Note { get; set; }
    protected override void Fill() => Note = "kept";
    protected override bool IsFilled() => Note == "kept";
#endif
}

[GenerateSerializer]
public sealed class MoveIntoNested : Subject
{
#if FAULTY
    [GenerateSerializer] public sealed record Place(string Note);
    [Id(1)] public Place? Address { get; set; }
    protected override bool IsFilled() => Address?.Note == "kept";
#else
    [Id(0)] public string? Note { get; set; }
    protected override void Fill() => Note = "kept";
    protected override bool IsFilled() => Note == "kept";
#endif
}

[GenerateSerializer]
public sealed class WidenNumber : Subject
{
    protected override void Fill() => Number = 7;
    protected override bool IsFilled() => Number == 7;
#if NEW
    [Id(0)] public long Number { get; set; }
#else
    [Id(0)] public int Number { get; set; }
#endif
}

[GenerateSerializer]
public sealed class NarrowNumber : Subject
{
    protected override bool IsFilled() => $"{Number}" == "5000000000";
#if FAULTY
    [Id(0)] public int Number { get; set; }
#else
    [Id(0)] public long Number { get; set; }
    protected override void Fill() => Number = 5_000_000_000;
#endif
}

[GenerateSerializer]
public sealed class MakeNullable : Subject
{
    protected override void Fill() => Number = 7;
    protected override bool IsFilled() => Number == 7;
#if NEW
    [Id(0)] public int? Number { get; set; }
#else
    [Id(0)] public int Number { get; set; }
#endif
}

[GenerateSerializer]
public sealed class MakeUnsigned : Subject
{
    protected override void Fill() => Number = 7;
    protected override bool IsFilled() => Number == 7;
#if FAULTY
    [Id(0)] public uint Number { get; set; }
#else
    [Id(0)] public int Number { get; set; }
#endif
}

[GenerateSerializer]
public sealed class NumberToText : Subject
{
    protected override bool IsFilled() => $"{Number}" == "7";
#if FAULTY
    [Id(0)] public string? Number { get; set; }
#else
    [Id(0)] public int Number { get; set; }
    protected override void Fill() => Number = 7;
#endif
}

[GenerateSerializer]
public sealed class ListToSet : Subject
{
    protected override void Fill() => Numbers = [3, 4];
    protected override bool IsFilled() => Numbers.Order().SequenceEqual([3, 4]);
#if FAULTY
    [Id(0)] public HashSet<int> Numbers { get; set; } = [];
#else
    [Id(0)] public List<int> Numbers { get; set; } = [];
#endif
}

[GenerateSerializer]
public sealed class SwapIds : Subject
{
    protected override void Fill() => (Low, High) = (1, 9);
    protected override bool IsFilled() => (Low, High) == (1, 9);
#if FAULTY
    [Id(1)] public int Low { get; set; }
    [Id(0)] public int High { get; set; }
#else
    [Id(0)] public int Low { get; set; }
    [Id(1)] public int High { get; set; }
#endif
}

[GenerateSerializer]
public sealed class ClassToRecord : Subject
{
    [Id(0)] public Line? Item { get; set; }
    protected override bool IsFilled() => Item?.Price == 7;
#if FAULTY
    [GenerateSerializer] public sealed record Line(int Price);
#else
    [GenerateSerializer] public sealed class Line { [Id(0)] public int Price { get; set; } }
    protected override void Fill() => Item = new() { Price = 7 };
#endif
}

/// <summary>A binary state takes this change, but has no way back. So the final build keeps the record.</summary>
[GenerateSerializer]
public sealed class KeepRecord : Subject
{
    [Id(0)] public Line? Item { get; set; }
    protected override bool IsFilled() => Item?.Price == 7;
#if NEW
    [GenerateSerializer] public sealed record Line(int Price);
#else
    [GenerateSerializer] public sealed class Line { [Id(0)] public int Price { get; set; } }
    protected override void Fill() => Item = new() { Price = 7 };
#endif
}

[GenerateSerializer]
public sealed class RenameClass : Subject
{
    protected override void Fill() => Item = new(7);
    protected override bool IsFilled() => Item?.Price == 7;
#if FAULTY
    [GenerateSerializer] public sealed record Position(int Price);
    [Id(0)] public Position? Item { get; set; }
#else
    [GenerateSerializer] public sealed record Line(int Price);
    [Id(0)] public Line? Item { get; set; }
#endif
}

[GenerateSerializer]
public sealed class AddSubclass : Subject
{
    [GenerateSerializer] public record Payment;
    [Id(0)] public Payment? Paid { get; set; }
#if NEW
    [GenerateSerializer] public sealed record Voucher(int Uses) : Payment;
    protected override void CountWrite() => Paid = new Voucher(NewWrites()!.Value + 1);
    protected override int? NewWrites() => (Paid as Voucher)?.Uses ?? 0;
#endif
}

[GenerateSerializer]
public sealed class AddEnumValue : Subject
{
    [Id(0)] public Phase Status { get; set; }
    protected override void Fill() => Status = Phase.Open;
    protected override bool IsFilled() => Status != Phase.None;
#if NEW
    public enum Phase { None, Open, Held }
    protected override void CountWrite() => Status = Phase.Held;
#else
    public enum Phase { None, Open }
#endif
}
