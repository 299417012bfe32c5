#pragma warning disable ORLEANS0004 // The field without an id is the mistake.

#if NEW
global using LoseField = Application.FieldV2;
#else
global using LoseField = Application.Wallet;
#endif

namespace Application;

/// <summary>A second version whose field is not stored in build 2. It gets its id in build 3.</summary>
public static class LossyUpgrades
{
    public static ISiloBuilder AddLossyUpgrades(this ISiloBuilder silo)
    {
#if NEW
        silo.AddCasPaxosStateUpgrade<Wallet, FieldV2>(old => new FieldV2 { Sum = old.Sum }.With(old.Cents));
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
#endif
