#pragma warning disable ORLEANS0004 // The field without an id is the mistake.

#if NEW
global using LoseField = Application.FieldV2;
global using LoseSetter = Application.SetterV2;
global using LoseFalse = Application.ConsentV2;
#else
global using LoseField = Application.Wallet;
global using LoseSetter = Application.Wallet;
global using LoseFalse = Application.Wallet;
#endif

namespace Application;

/// <summary>Second versions that Orleans' JSON does not give back. The field gets its id in build 3.</summary>
public static class LossyUpgrades
{
    public static ISiloBuilder AddLossyUpgrades(this ISiloBuilder silo)
    {
#if NEW
        silo.AddCasPaxosStateUpgrade<Wallet, FieldV2>(old => new FieldV2 { Sum = old.Sum }.With(old.Cents))
            .AddCasPaxosStateUpgrade<Wallet, SetterV2>(old => new SetterV2 { Sum = old.Sum }.With(old.Cents))
            .AddCasPaxosStateUpgrade<Wallet, ConsentV2>(old => new() { Sum = old.Sum, MayMail = old.Cents == 0 });
#endif
        return silo;
    }
}

[GenerateSerializer] public sealed class Wallet : InCents;

#if NEW
[GenerateSerializer, StateVersion(2)]
public sealed class FieldV2 : Subject
{
#if !FAULTY
    [Id(0)]
#endif
    private decimal _euros;

    /// <summary>Orleans' generator refuses a class in which no member has an id.</summary>
    [Id(1)] public string Currency { get; set; } = "EUR";

    public FieldV2 With(long cents)
    {
        _euros = cents / 100m;
        return this;
    }

    protected override bool IsFilled() => _euros == 12.34m;
}

[GenerateSerializer, StateVersion(2)]
public sealed class SetterV2 : Subject
{
    [Id(0)] public decimal Euros { get; private set; }

    public SetterV2 With(long cents)
    {
        Euros = cents / 100m;
        return this;
    }

    protected override bool IsFilled() => Euros == 12.34m;
}

[GenerateSerializer, StateVersion(2)]
public sealed class ConsentV2 : Subject
{
    [Id(0)] public bool MayMail { get; set; } = true;

    protected override bool IsFilled() => !MayMail;
}
#endif
