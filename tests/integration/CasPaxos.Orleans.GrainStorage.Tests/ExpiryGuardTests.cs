using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Expiry keeps the states that are in use or exempt, also through faults and wrong settings.</summary>
public sealed class ExpiryGuardTests
{
    private static readonly AgeRule All = new(null, null, ExpiringSilo.Age);

    private readonly ExpiringSilo _silo = new([All]);
    private readonly GrainId _grain = Storages.NewGrain();

    private RegisterKey Key => ExpiringSilo.KeyOf(_grain);

    [Fact]
    public async Task The_clock_stands_while_a_team_has_no_quorum()
    {
        await _silo.StepAsync();
        var before = await _silo.StepAsync();

        _silo.HasSilentTeam = true;
        await _silo.StepAsync();
        var during = await _silo.StepAsync();
        _silo.HasSilentTeam = false;
        var after = await _silo.StepAsync();

        Assert.Equal((2001L, 2001L, 4001L), (before, during, after));
    }

    [Fact]
    public async Task A_silent_team_delays_no_renewal_on_another_team()
    {
        var (far, silence) = (GrainId.Create("test", "far"), new TaskCompletionSource<Outcome>());
        _silo.Active.UnionWith([far, _grain]);
        await _silo.Storage.WriteAsync(far, Storages.NewState());
        await _silo.Storage.WriteAsync(_grain, Storages.NewState());
        _silo.Send = (key, _, send) => key == Key ? send() : silence.Task;

        await RenewAtAsync(20_000);
        await RenewAtAsync(40_000);

        Assert.Equal(1, (await _silo.FindAsync(ExpiringSilo.KeyOf(far))).Mark.Stamp);
    }

    /// <summary>Sets the clock, and runs the renewals until the grain's state has that stamp.</summary>
    private async Task RenewAtAsync(long now)
    {
        await _silo.SetClockAsync(now);
        await Eventually.HoldsAsync(async () =>
        {
            await _silo.Expiry.RenewHeldAsync(default).WaitAsync(Storages.Ample);
            return (await _silo.FindAsync(Key)).Mark.Stamp == now;
        });
    }
}
