using CasPaxos.Orleans.Service;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>Silos change the members of the cluster, and continue changes that rest.</summary>
public sealed class MemberChangeTests : IAsyncLifetime
{
    private readonly ServiceCluster _silos = new()
    {
        Configure = options => options.MemberChangeRest = TimeSpan.FromSeconds(1),
    };

    private PostgresServer? _empty;

    private IRegisterCluster Members => _silos.OneSilo.GetRequiredService<IRegisterCluster>();

    public async ValueTask InitializeAsync()
    {
        await _silos.InitializeAsync();
        if (PostgresBinaries.SkipReason is null)
        {
            _empty = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _silos.DisposeAsync();
        await (_empty?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    [Fact]
    public async Task A_lost_database_is_replaced_and_another_one_may_then_be_lost()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var keys = Enumerable.Range(0, 50).Select(key => new RegisterKey($"replace/{key}")).ToList();
        foreach (var key in keys)
        {
            Assert.IsType<Outcome.Applied>(await _silos.Registers.PutAsync(key, "v"u8.ToArray()));
        }

        await _silos.Postgres.Servers[0].KillAsync();
        var change = new MemberChange(Removed: 0, Added: $"127.0.0.1:{_empty!.Port}/postgres") { By = "the test" };
        var planned = await Members.PlanAsync(change);
        var before = await Members.ReadAsync();
        var begun = (await Eventually.ReachedAsync(() => TryBeginAsync(change), one => one is not null))!;
        var after = await WaitForEndAsync();
        await _silos.Postgres.Servers[1].KillAsync();

        Assert.Equal((1, 3, null), (before.Epoch, before.Members.Count, before.Change));
        Assert.Equal(
            [(0, MemberState.Leaves), (1, MemberState.Member), (2, MemberState.Member), (3, MemberState.Joins)],
            planned.Members.Select(member => (member.Slot, member.State)));
        Assert.Equal("the test", begun.Change!.By);
        Assert.Equal([1, 2, 3], after.Members.Select(member => member.Slot));
        Assert.Equal(3, after.Epoch);
        foreach (var key in keys)
        {
            var read = await _silos.Registers.GetAsync(key);
            Assert.True(read is Outcome.Applied { Current.Exists: true }, read.ToString());
        }
    }

    [Fact]
    public async Task A_silo_continues_a_change_whose_process_has_ended()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var controller = new MembershipChanges(
            _silos.OneSilo.GetRequiredService<SiloRegisters>().Client, new MembershipOptions());

        // It begins a change of the quorums, and never continues.
        await controller.Commands.BeginAsync(
            new MemberChange { PrepareQuorum = 3, AcceptQuorum = 1 }, joining: null, onlyCheck: false, default);
        var after = await WaitForEndAsync();

        Assert.Equal((3, 1, 3L), (after.PrepareQuorum, after.AcceptQuorum, after.Epoch));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task What_is_not_possible_is_refused_and_changes_nothing()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var nowhere = new MemberChange(Added: "http://db3:7070"); // These silos are no nodes.
        var empty = new MemberChange(Added: $"127.0.0.1:{_empty!.Port}/postgres");
        var taken = new MemberChange(Added: $"127.0.0.1:{_silos.Postgres.Servers[1].Port}/postgres");

        var unreachable = await Assert.ThrowsAsync<MemberRefusedException>(() => Members.BeginAsync(nowhere));
        var full = await Assert.ThrowsAsync<MemberRefusedException>(() => Members.BeginAsync(taken));
        await Assert.ThrowsAsync<ArgumentException>(() => Members.BeginAsync(empty with { Removed = 7 }));
        await Assert.ThrowsAsync<InvalidOperationException>(() => Members.AbortAsync());
        await Assert.ThrowsAsync<ArgumentException>(() => Members.ReaddressAsync(7, "db:5432/r"));
        await _silos.Postgres.Servers[2].KillAsync();
        var degraded = await Assert.ThrowsAsync<MemberRefusedException>(() => Members.BeginAsync(empty));

        Assert.Contains("cannot reach 'http://db3:7070'", unreachable.Message, StringComparison.Ordinal);
        Assert.Contains("already holds an acceptor", full.Message, StringComparison.Ordinal);
        Assert.Contains("do not answer: 2", degraded.Message, StringComparison.Ordinal);
        Assert.Equal(1, (await Members.ReadAsync()).Epoch);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_store_cannot_join_while_one_silo_has_no_login_there()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var (members, change) = (Members, new MemberChange(Added: $"127.0.0.1:{_empty!.Port}/postgres"));
        var login = $"CREATE ROLE other LOGIN SUPERUSER PASSWORD '{_empty.Password}'";
        await Task.WhenAll(_silos.Postgres.Servers.Select(server => server.ExecuteAsync(login)));
        _silos.Configure = options =>
        {
            foreach (var slot in options.Slots)
            {
                slot.ConnectionString += ";Username=other";
            }
        };
        var other = (await _silos.Cluster.AddSiloAsync()).Get<ILocalSiloDetails>();

        var refused = await Eventually.ReachedAsync(
            () => Record.ExceptionAsync(() => members.PlanAsync(change)).AsTask(), failure => failure is not null);
        await _empty.ExecuteAsync(login);
        await members.PlanAsync(change);

        Assert.Contains($"Silo {other.Name} cannot reach", Assert.IsType<MemberRefusedException>(refused).Message);
    }

    /// <summary>On a busy machine, a database may create its tables too late. The refusal says to repeat it.</summary>
    private async Task<ClusterMembers?> TryBeginAsync(MemberChange change)
    {
        try
        {
            return await Members.BeginAsync(change);
        }
        catch (MemberRefusedException refused) when (refused.Message.Contains("no answer in time"))
        {
            return null;
        }
    }

    private async Task<ClusterMembers> WaitForEndAsync()
    {
        ClusterMembers members;
        while ((members = await Members.ReadAsync()).Change is not null)
        {
            await Task.Delay(100);
        }

        return members;
    }
}
