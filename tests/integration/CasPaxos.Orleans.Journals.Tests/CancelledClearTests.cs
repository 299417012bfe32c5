namespace CasPaxos.Orleans.Journals.Tests;

[Collection(nameof(JournalSilos))]
public sealed class CancelledClearTests(JournalSilos silos)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Rule_42_An_event_that_follows_a_cancelled_clear_is_kept(bool hasArrived)
    {
        var key = JournalSilos.NewKey();
        var grain = silos.First.Tally(key);
        await grain.AddAsync(1);
        var broken = silos.Link.BreakAtNextWriteAsync(key, delivers: hasArrived);
        await grain.BeginClearAsync();
        await broken;

        await grain.GiveUpAsync(2);
        silos.Link.Mend();
        await grain.AddAsync(3);

        // The register's own proposer may still deliver a request that it already has.
        var numbers = string.Join(' ', (await grain.ReactivateAsync()).Numbers);
        Assert.Matches(hasArrived ? "^2 3$" : "^(1 )?2 3$", numbers);
    }
}
