using CasPaxos.Orleans.Guarding;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>The decisions of the guard that no story reaches alone.</summary>
public sealed class LedgerTests
{
    private static readonly DateTime Noon = new(2030, 1, 1, 12, 0, 0, DateTimeKind.Utc);
    private static readonly PrepareRecord Loaded = new(5, Guid.NewGuid(), Noon, IsOwn: false);

    private readonly TransactionLedger _ledger = new();

    public LedgerTests() => _ledger.EndRead([Loaded], Noon, []);

    [Theory]
    [InlineData(5L, null, null, true)]
    [InlineData(null, 4L, null, true)]
    [InlineData(null, null, 5L, true)]
    [InlineData(null, null, 6L, false)]
    [InlineData(null, 5L, null, false)]
    public void A_loaded_record_holds_back_prepares_and_acknowledgements_until_a_write_removes_it(
        long? commitUpTo, long? abortAfter, long? added, bool isRemoved)
    {
        var later = Noon.AddSeconds(1);

        _ledger.EndWrite(
            added is { } number ? [new(number, Guid.NewGuid(), later, false)] : [], commitUpTo, abortAfter, later, []);

        Assert.Equal(
            (!isRemoved, isRemoved ? Confirmation.Acknowledge : Confirmation.Refuse),
            (_ledger.IsRecovering, _ledger.JudgeConfirm(Loaded.Id, Noon)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_failed_write_ends_the_activation_only_if_Orleans_does_not_know_of_it(bool isRewrite)
    {
        _ledger.FailWrite(isRewrite);

        Assert.Equal((false, isRewrite), (_ledger.MayWrite, _ledger.HasEnded));
    }

    [Fact]
    public void An_aborted_record_does_not_hide_a_later_one_with_a_lower_number()
    {
        var live = Loaded with { Id = Guid.NewGuid() };

        _ledger.EndWrite([new(6, Guid.NewGuid(), Noon, IsOwn: false)], null, null, Noon, []);
        _ledger.EndWrite([live], null, null, Noon, []);

        Assert.Equal(live.Id, _ledger.Oldest);
    }

    [Fact]
    public void A_timestamp_belongs_to_its_first_transaction_until_the_stored_one_has_reached_it()
    {
        var (first, second, time) = (Guid.NewGuid(), Guid.NewGuid(), Noon.AddSeconds(2));

        Assert.True(_ledger.Claim(time, first));
        _ledger.EndWrite([], null, null, Noon.AddSeconds(1), []);
        Assert.Equal((false, true), (_ledger.Claim(time, second), _ledger.Claim(time, first)));
        _ledger.EndWrite([], null, null, time, []);
        Assert.Equal((true, true), (_ledger.Claim(time, second), _ledger.Claim(time, first)));
    }
}
