using CasPaxos.Demo;
using CasPaxos.Testing.Load;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>A demonstration that fails says why.</summary>
public sealed class DemoFailureTests
{
    private static readonly LoadFigures Registers = new(100, 0, 0, TimeSpan.Zero, TimeSpan.Zero, "-");
    private static readonly OrderFigures Orders = new(50, 50, 50, OrderLoad.Carts);

    [Fact]
    public void A_run_without_losses_has_no_fault()
    {
        Assert.Empty(Verdict.FaultsOf(Registers, Orders, isLinearizable: true));
        Assert.Empty(Verdict.FaultsOf(Registers, orders: null, isLinearizable: true));
    }

    [Fact]
    public void Each_fault_of_a_run_is_named()
    {
        const string NotStored = "the stored orders are not the acknowledged ones";
        const string NotDelivered = "the delivered orders are not the stored ones";

        Assert.Equal(["the history is not shown to be linearizable"], Verdict.FaultsOf(Registers, Orders, false));
        Assert.Equal("no operation on a register succeeded", FaultOf(Registers with { Succeeded = 0 }, null));
        Assert.Equal("1 of the operations on registers failed", FaultOf(Registers with { Failed = 1 }, Orders));
        Assert.Equal("no order was acknowledged", FaultOf(Registers, new(0, 0, 0, OrderLoad.Carts)));
        Assert.Equal(NotStored, FaultOf(Registers, Orders with { Acknowledged = 51 }));
        Assert.Equal(NotStored, FaultOf(Registers, Orders with { Acknowledged = 49 }));
        Assert.Equal(NotDelivered, FaultOf(Registers, Orders with { Delivered = 49 }));
        Assert.Equal("the receipts are not those of the orders", FaultOf(Registers, Orders with { Receipts = 49 }));
        Assert.Equal("a reminder no longer fires", FaultOf(Registers, Orders with { Reminded = OrderLoad.Carts - 1 }));

        static string FaultOf(LoadFigures registers, OrderFigures? orders) =>
            Assert.Single(Verdict.FaultsOf(registers, orders, isLinearizable: true));
    }
}
