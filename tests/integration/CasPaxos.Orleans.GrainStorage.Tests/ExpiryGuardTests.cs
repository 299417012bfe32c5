using CasPaxos.Orleans.Direct.Expiry;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Expiry keeps the states that are in use or exempt, also through faults and wrong settings.</summary>
public sealed class ExpiryGuardTests
{
    private static readonly AgeRule All = new(null, null, ExpiringSilo.Age);

    private readonly ExpiringSilo _silo = new([All]);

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
}
