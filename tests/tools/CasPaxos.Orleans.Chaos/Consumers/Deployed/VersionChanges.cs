#if NEW
global using DeployReader = Application.OrderV2;
global using SkipReader = Application.QuoteV2;
#else
global using DeployReader = Application.Order;
global using SkipReader = Application.Quote;
#endif
global using DeployWriter = Application.InvoiceV2;

namespace Application;

/// <summary>Three ways to deploy a state's second version, in which cents become euros.</summary>
public static class VersionChanges
{
    public static void AddUpgrades(this ISiloBuilder silo)
    {
#if NEW
        silo.AddCasPaxosStateUpgrade<Order, OrderV2>(Up<OrderV2>, Down<Order>)
            .AddCasPaxosStateUpgrade<Invoice, InvoiceV2>(Up<InvoiceV2>)
            .AddCasPaxosStateUpgrade<Quote, QuoteV2>(Up<QuoteV2>);
#else
        silo.AddCasPaxosStateUpgrade<Invoice, InvoiceV2>(Up<InvoiceV2>, Down<Invoice>);
#endif
    }

    private static T Up<T>(InCents old)
        where T : InEuros, new() => new() { Sum = old.Sum, Euros = old.Cents / 100m };

    private static T Down<T>(InEuros state)
        where T : InCents, new() => new() { Sum = state.Sum, Cents = (long)(state.Euros * 100) };
}

[GenerateSerializer]
public abstract class InCents : Subject
{
    [Id(0)] public long Cents { get; set; }
    protected override void Fill() => Cents = 1234;
    protected override bool IsFilled() => Cents == 1234;
}

[GenerateSerializer]
public abstract class InEuros : Subject
{
    [Id(0)] public decimal Euros { get; set; }
    protected override void Fill() => Euros = 12.34m;
    protected override bool IsFilled() => Euros == 12.34m;
}

[GenerateSerializer] public sealed class Order : InCents;
[GenerateSerializer] public sealed class Invoice : InCents;
[GenerateSerializer] public sealed class Quote : InCents;
[GenerateSerializer, StateVersion(2)] public sealed class InvoiceV2 : InEuros;
#if NEW
[GenerateSerializer, StateVersion(2)] public sealed class OrderV2 : InEuros;
[GenerateSerializer, StateVersion(2)] public sealed class QuoteV2 : InEuros;
#endif
