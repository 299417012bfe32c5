using System.Reflection;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans.Reminders.Tests;

/// <summary>What Orleans' reminder service gets while a team has no quorum.</summary>
public sealed class SilentTeamTests
{
    [Fact]
    public async Task Only_a_range_that_the_silo_has_not_loaded_is_read_without_the_team()
    {
        var registers = new Teams();
        await using var services = new ServiceCollection()
            .AddSingleton<IGrainContextAccessor>(new ReminderService()).BuildServiceProvider();
        using var table =
            new CasPaxosReminderTable(registers, "shop", TimeLimit.WhileQuorumAnswers, NullLogger.Instance)
        {
            RangeReads = new(services),
        };
        using var copying = new CasPaxosReminderTable(registers, "shop", default, NullLogger.Instance);
        await table.ReadRows(10, 20);
        registers.OneIsSilent = true;

        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => table.ReadRows(10, 20));
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => copying.ReadRows(5, 20));
        await table.ReadRows(5, 20);
        await table.ReadRows(5, 20);

        Assert.Equal(2, registers.PartialPages);
    }

    private sealed class Teams() : DelegatingRegisterClient(
        new RegisterClient(Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]), [new MemoryAcceptor()]))
    {
        public bool OneIsSilent { get; set; }

        public int PartialPages { get; private set; }

        public override Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
        {
            if (OneIsSilent)
            {
                (query.OnSilentTeam
                    ?? throw new AcceptorUnavailableException("Team 1.", mayHaveTakenEffect: false))("");
                PartialPages++;
            }

            return base.ListAsync(query, cancellationToken);
        }
    }

    private sealed class ReminderService : IGrainContextAccessor
    {
        public IGrainContext GrainContext { get; } = DispatchProxy.Create<IGrainContext, OnlyId>();
    }

#pragma warning disable CA1852 // DispatchProxy derives from it.
    private class OnlyId : DispatchProxy
#pragma warning restore CA1852
    {
        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            GrainId.Create(OrleansInternals.Reminders, "silo");
    }
}
