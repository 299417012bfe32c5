namespace CasPaxos.Registers.Tests;

public sealed class ManualWordsTests
{
    [Theory]
    [InlineData("Slot 2 has not served for 10 min.", "Replica 2 has not served for 10 min.")]
    [InlineData("Team 1 is drained, and spares form new teams.", "Shard 1 is drained, and spares form new shards.")]
    [InlineData("3 slots, 2 must promise (in team 0)", "3 replicas, 2 must promise (in shard 0)")]
    [InlineData("slot 1 (http://team:7070) joins", "replica 1 (http://team:7070) joins")]
    public void Sentences_get_the_words_of_the_manual(string text, string shown) =>
        Assert.Equal(shown, ManualWords.Of(text));

    [Theory]
    [InlineData("Run 'caspaxos cluster replace --slot 2 --with ADDRESS', or name a --team")]
    [InlineData("Set CasPaxos:Slots or CasPaxos:Slot.")]
    [InlineData("at team.example.org:5432/slot and slot-1:7070, or team:7070, in /var/lib/slots/0")]
    public void Options_settings_and_addresses_stay(string text) => Assert.Equal(text, ManualWords.Of(text));
}
