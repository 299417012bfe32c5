namespace Application;

// Changes of events, and of the code that applies them.

[GenerateSerializer]
public sealed class AddEvent : Subject
{
#if NEW
    [GenerateSerializer] public sealed record Paid(int Amount) : Event;
    public void Apply(Paid paid) => Sum += paid.Amount;
    public override Event NewEvent(int count) => new Paid(Step);
#endif
}

[GenerateSerializer]
public sealed class RenameEvent : Subject
{
#if NEW
    [GenerateSerializer] public sealed record Settled(int Amount) : Event;
    public void Apply(Settled settled) => Sum += settled.Amount;
    public override Event NewEvent(int count) => new Settled(Step);
#else
    public override Event NewEvent(int count) => new Paid(Step);
#endif
#if !FAULTY
    [GenerateSerializer] public sealed record Paid(int Amount) : Event;
    public void Apply(Paid paid) => Sum += paid.Amount;
#endif
}

[GenerateSerializer]
public sealed class AddEventMember : Subject
{
#if NEW
    [GenerateSerializer] public sealed record Paid(int Amount, int Tip) : Event;
    public void Apply(Paid paid) => Sum += paid.Amount + paid.Tip;
    public override Event NewEvent(int count) => new Paid(Step - 3, 3);
#else
    [GenerateSerializer] public sealed record Paid(int Amount) : Event;
    public void Apply(Paid paid) => Sum += paid.Amount;
    public override Event NewEvent(int count) => new Paid(Step);
#endif
}

[GenerateSerializer]
public sealed class RemoveEventMember : Subject
{
#if FAULTY
    [GenerateSerializer] public sealed record Paid(int Amount) : Event;
    public void Apply(Paid paid) => Sum += paid.Amount;
    public override Event NewEvent(int count) => new Paid(Step);
#else
    [GenerateSerializer] public sealed record Paid(int Amount, int Tip) : Event;
    public void Apply(Paid paid) => Sum += paid.Amount + paid.Tip;
    public override Event NewEvent(int count) => new Paid(Step - 3, 3);
#endif
}

[GenerateSerializer]
public sealed class ReorderEventMembers : Subject
{
    public void Apply(Paid paid) => Sum += paid.Amount;
    public override Event NewEvent(int count) => new Paid(Amount: Step, Till: 3);
#if FAULTY
    [GenerateSerializer] public sealed record Paid(int Till, int Amount) : Event;
#else
    [GenerateSerializer] public sealed record Paid(int Amount, int Till) : Event;
#endif
}

[GenerateSerializer]
public sealed class AddEventKind : Subject
{
    [GenerateSerializer] public sealed record Paid(Way By) : Event;
#if NEW
    public enum Way { Cash, Card }
    public void Apply(Paid paid) => Sum += paid.By switch { Way.Cash or Way.Card => Step, _ => 0 };
    public override Event NewEvent(int count) => new Paid(Way.Card);
#else
    public enum Way { Cash }
    public void Apply(Paid paid) => Sum += paid.By switch { Way.Cash => Step, _ => 0 };
    public override Event NewEvent(int count) => new Paid(Way.Cash);
#endif
}

[GenerateSerializer]
public sealed class ApplyThrows : Subject
{
#if FAULTY
    public override void Apply(Added added) => throw new InvalidOperationException("A bug.");
#endif
}

[GenerateSerializer]
public sealed class RemoveApply : Subject
{
    [GenerateSerializer] public sealed record Paid(int Amount) : Event;
    public override Event NewEvent(int count) => new Paid(Step);
#if !FAULTY
    public void Apply(Paid paid) => Sum += paid.Amount;
#endif
}

[GenerateSerializer]
public sealed class RemoveCase : Subject
{
    [GenerateSerializer] public sealed record Paid(int Amount) : Event;
    public override Event NewEvent(int count) => new Paid(Step);
#if FAULTY
    public void Apply(Event any) => Sum += any switch { Added added => added.Amount, _ => 0 };
#else
    public void Apply(Event any) => Sum += any switch { Paid paid => paid.Amount, _ => 0 };
#endif
}
