using CasPaxos.Orleans;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Client.Tests;

public sealed class DeactivationTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_that_is_shutting_down_is_named_and_a_dead_one_is_not()
    {
        var registers = new RegisterClient(
            Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]),
            [new MemoryAcceptor()],
            options: new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) });
        var table = MembershipRecord.Empty with
        {
            Version = 1,
            Rows = [Row(1, SiloStatus.ShuttingDown), Row(2, SiloStatus.Stopping), Row(3, SiloStatus.Dead)],
        };
        await registers.PutAsync(new($"{ReservedKeys.Membership}shop/blue"), table.Encode());

        var silos = await new Deactivation(registers)
            .RunAsync(new GrainOwner("shop", "customer", "ada", What: ""), isWholeType: false, default);

        Assert.Equal(["127.0.0.1:1@1", "127.0.0.1:2@1"], silos.Silent);
    }

    private static MembershipRow Row(int port, SiloStatus status) =>
        new() { Silo = $"127.0.0.1:{port}@1", Status = status, WrittenAt = 1 };
}
